import { describeUpgradeAll } from './upgrade-all-suite.js';

describeUpgradeAll('deb');
