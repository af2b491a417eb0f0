import { describeUpgradeAll } from './upgrade-all-suite.js';

describeUpgradeAll('tar');
