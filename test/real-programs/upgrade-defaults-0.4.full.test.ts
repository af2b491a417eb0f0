import { describeUpgrade } from './upgrade-suite.js';

describeUpgrade({ defaults: '0.4', managers: 3 });
