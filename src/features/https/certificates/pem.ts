export * from '../../../security/certificates/websites/pem.js';
