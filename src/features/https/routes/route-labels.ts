import { type LabelDescription, labelRow } from '../../../model/labels/label-row.js';
import { integerFrom, matching, oneOf, parseTruth } from '../../../model/labels/label-values.js';
import { splitPair } from '../../../model/text.js';
import { acmeRouteLabels } from '../acme/labels.js';
import {
  parseCertificate,
  parseHeaders,
  parseHosts,
  parsePath,
  parseRedirect,
  parseSecretName,
  parseSubnets,
  tokenForm,
} from './label-values.js';
import { middlewareLabels } from './middleware-labels.js';

const main = 'shoal.http.host';
const headerList: Pick<LabelDescription<unknown>, 'keyOf'> = { keyOf: (entry) => splitPair(entry)[0].toLowerCase() };

/** The labels that describe one route. labels.ts adds what concerns all routes of a service. */
export const routeLabels = {
  host: labelRow(main, parseHosts, {
    flag: 'http-host',
    kind: 'hosts',
    isJoined: true,
    help: 'Hostnames at which to serve the service over HTTPS, on every node',
    example: 'shop.example.com',
  }),
  port: labelRow('shoal.http.port', integerFrom(1, 65_535), {
    flag: 'http-port',
    kind: 'port',
    help: 'Container port that receives HTTP requests; if omitted, EXPOSE in the image decides',
    default: '80',
  }),
  path: labelRow('shoal.http.path', parsePath, {
    flag: 'http-path',
    help: 'Route only requests with this path prefix to the service',
    default: '/',
  }),
  stripPrefix: labelRow('shoal.http.strip-prefix', parseTruth, {
    flag: 'http-strip-prefix',
    kind: '',
    help: 'Strip the path prefix before forwarding the request',
    default: 'false',
  }),
  repeatedSlashes: labelRow('shoal.http.repeated-slashes', oneOf('merge', 'keep'), {
    flag: 'http-repeated-slashes',
    help: 'How to handle "//" in request paths ("merge", or "keep" for S3 servers)',
    default: 'merge',
  }),
  protocol: labelRow('shoal.http.protocol', oneOf('http', 'h2c', 'https'), {
    flag: 'http-protocol',
    help: 'Protocol between the HTTP proxy and the container ("http", "h2c" for gRPC, "https")',
    default: 'http',
  }),
  certificate: labelRow('shoal.http.certificate', parseCertificate, {
    flag: 'http-certificate',
    help: 'Source of the TLS certificate ("auto", "acme", "private", "secret:NAME", "off")',
    default: 'auto',
  }),
  ...acmeRouteLabels,
  plain: labelRow('shoal.http.plain', oneOf('redirect', 'serve'), {
    flag: 'http-plain',
    help: 'How to handle plain HTTP requests ("redirect" to HTTPS, "serve")',
    default: 'redirect',
  }),
  passwords: labelRow('shoal.http.passwords', parseSecretName, {
    flag: 'http-passwords',
    help: 'Secret with an htpasswd file for basic authentication',
    example: 'shop-users',
  }),
  allow: labelRow('shoal.http.allow', parseSubnets, {
    flag: 'http-allow',
    kind: 'subnets',
    isJoined: true,
    help: 'Allow HTTP requests only from these IP addresses or subnets',
    example: '10.0.0.0/8',
  }),
  redirect: labelRow('shoal.http.redirect', parseRedirect, {
    flag: 'http-redirect',
    help: 'Redirect requests to this URL, appending the original path and query',
    example: 'https://example.com',
  }),
  permanentRedirect: labelRow('shoal.http.permanent-redirect', parseTruth, {
    flag: 'http-permanent-redirect',
    kind: '',
    help: 'Use a permanent redirect, which browsers cache, instead of a temporary redirect',
    default: 'false',
  }),
  requestHeaders: labelRow('shoal.http.request-headers', parseHeaders, {
    flag: 'http-request-header',
    help: 'Headers to set in requests (Name=value; Name= removes one)',
    example: 'X-Site=shop',
    ...headerList,
  }),
  responseHeaders: labelRow('shoal.http.response-headers', parseHeaders, {
    flag: 'http-response-header',
    help: 'Headers to set in responses (Name=value; Name= removes one)',
    example: 'X-Frame-Options=DENY',
    ...headerList,
  }),
  ...middlewareLabels,
  stickyCookie: labelRow('shoal.http.sticky-cookie', matching(tokenForm, 'the name of a cookie'), {
    flag: 'http-sticky-cookie',
    help: 'Enable sticky sessions, using a cookie with this name',
    example: 'task',
  }),
};
