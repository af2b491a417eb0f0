import { kernelContract } from '../helpers/kernels/kernel-contract.js';
import { Machine } from '../helpers/kernels/machine.js';

describe('the kernel of Debian 12', () => kernelContract(() => Machine.debian('bookworm'), '6.1'));
