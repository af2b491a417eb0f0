export * from '../../../security/certificates/websites/key-pair.js';
