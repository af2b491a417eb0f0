import { databaseSuite } from './postgresql-suite.js';

describe('PostgreSQL with a client that writes numbered rows', function () {
  databaseSuite.call(this, 'start-first');
});
