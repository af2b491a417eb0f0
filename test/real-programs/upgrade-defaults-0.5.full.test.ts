import { describeUpgrade } from './upgrade-suite.js';

describeUpgrade({ defaults: '0.5', managers: 1 });
