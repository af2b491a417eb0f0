import { kernelContract } from '../helpers/kernels/kernel-contract.js';
import { Machine } from '../helpers/kernels/machine.js';

describe('the kernel of this machine', () => kernelContract(Machine.local));
