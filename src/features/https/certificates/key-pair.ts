export * from '../../../model/certificates/key-pair.js';
