export * from '../../../model/certificates/pem.js';
