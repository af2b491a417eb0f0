const prefix = 'http/';

/** The id of the `Route` that has the tasks behind a port of HTTP routes. Nodes publish no port for it. */
export const httpBackendID = (serviceID: string, port: number) => `${prefix}${serviceID}/${port}`;

export const isHttpBackend = ({ ID }: { ID: string }) => ID.startsWith(prefix);
