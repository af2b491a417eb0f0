import { describeUpgrade } from './upgrade-suite.js';

describeUpgrade({ defaults: '0.3', managers: 1 });
