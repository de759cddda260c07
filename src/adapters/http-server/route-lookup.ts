// Finds the row of the route table for a request.
import type { FastifyRequest } from 'fastify';
import { pathsOf, ROUTES, type Route, type RouteId } from '../../core/format/http/routes.js';

const ALL = Object.values(ROUTES);
const BY_PATH = new Map(
  ALL.flatMap(pathsOf).map((path) => [path, ALL.filter((route) => pathsOf(route).includes(path))]),
);

/** Runs several times for each request, so it builds no key. */
export function routeAt(method: string, path: string | undefined): Route<RouteId> | undefined {
  const declared = method === 'HEAD' || method === 'OPTIONS' ? 'GET' : method;
  return BY_PATH.get(path ?? '')?.find((route) => route.method === declared);
}

/** The route that the router chose. The text of the URL decides nothing, because one path has many spellings. */
export function routeOf(request: FastifyRequest): Route<RouteId> | undefined {
  return routeAt(request.method, request.routeOptions.url);
}
