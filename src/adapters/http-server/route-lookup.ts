// Finds the row of the route table for a request.
import { pathsOf, ROUTES, type Route, type RouteId } from '../../core/format/http/routes.js';

const ALL = Object.values(ROUTES);
const BY_PATH = new Map(
  ALL.flatMap(pathsOf).map((path) => [path, ALL.filter((route) => pathsOf(route).includes(path))]),
);

/** Runs for each request, so it builds no key. */
export function routeAt(method: string, path: string | undefined): Route<RouteId> | undefined {
  const declared = method === 'HEAD' || method === 'OPTIONS' ? 'GET' : method;
  return BY_PATH.get(path ?? '')?.find((route) => route.method === declared);
}
