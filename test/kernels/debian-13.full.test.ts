import { kernelContract } from '../helpers/kernels/kernel-contract.js';
import { Machine } from '../helpers/kernels/machine.js';

describe('the kernel of Debian 13', () => kernelContract(() => Machine.debian('trixie'), '6.12'));
