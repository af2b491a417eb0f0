import { describeUpgradeFrom } from './upgrade-suite.js';

describeUpgradeFrom('0.3.0');
