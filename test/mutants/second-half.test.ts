import { describeShare } from './share.js';

describeShare(1);
