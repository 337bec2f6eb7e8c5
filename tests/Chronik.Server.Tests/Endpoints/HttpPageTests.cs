using Chronik.Architecture.Tests;
using Chronik.Http;

namespace Chronik.Server.Tests;

/// <summary>docs/reference/http.md is generated from the tables of routes.</summary>
public sealed class HttpPageTests
{
    [Fact]
    public void Each_route_of_the_HTTP_port_says_what_it_does() =>
        Assert.Empty(from route in AllRoutes.OfHttpPort where route.Summary is null select route.Pattern);

    [Fact]
    public void The_page_has_all_routes()
    {
        ILookup<string, HttpRoute> below = AllRoutes.OfHttpPort
            .ToLookup(route => route.Pattern.Split('/')[1] is "api" or "cluster" ? route.Pattern.Split('/')[1] : "other");
        Repository.AssertGenerated("docs/reference/http.md", $$$"""
            # HTTP routes

            A test writes this page from the code: change the texts there. Every node serves these routes at its HTTP port, by default
            `127.0.0.1:9644`. They need no login until you [protect that port](../operate/security.md#http-port).

            ```sh
            api=http://127.0.0.1:9644/api/v1
            curl "$api/topics/orders/records" --json '{"key": "order-1", "value": {"customer": "anna"}}'
            curl -G "$api/topics/orders/records?from=15m" --data-urlencode 'filter=customer = anna or total > 100'
            curl "$api/groups/billing/reset?dry-run=true" --json '{"to": "1h"}'
            curl -X POST 'http://127.0.0.1:9644/cluster/topics/orders/replicas?count=3'
            ```

            - **Unknown input gets status 400**, and the message names the route's parameters. So does a body that the route does not read,
              and a flag that is neither `true` nor `false`. [The registry](#the-schema-registry) allows more.
            - **A change honours `dry-run=true`, or refuses it.** Ask for it in the URL: a header with that name is refused.
            - **An unexpected failure** gets status 500 with its cause; the node's log has the stack trace. After lines of progress, the
              last one has `"ok": false` and the cause, and the answer breaks off.

            ## Health, metrics and the console

            {{{Table(below["other"])}}}

            ## The cluster

            The [commands for the HTTP port](commands.md#commands-for-the-http-port) use these routes. Any node forwards a change to the
            controller. To cancel, send `DELETE`: a `POST` with `cancel` is refused.

            {{{Table(below["cluster"])}}}

            Until a starting node has reached the controller, its status has `"isStarting": true`, and may list too few brokers and
            partitions. Scripts should wait until it is false.
            With ACLs, reports have `(hidden)` in place of a topic that the caller may not describe, unless it has Alter on the cluster.
            An [unfit node](../troubleshooting.md#a-node-is-unfit) has the field `unfit`, with its `reason`, and the numbers of
            partitions that have `moved`, are `leaving` or are `staying`.

            ## The console's API

            `/api/v1/openapi.json` describes each parameter, body and answer. Unknown fields are refused.

            {{{Table(below["api"])}}}

            - **Lists** return a `total`. An unknown number is null or missing.
            - **Errors** have a `message`. Retry after 429 and 503. After 503, the change may have been made.
            - **A search** takes `from` and `to` as [positions](commands.md#positions-times-and-units), and returns one JSON object per
              line. The last has `progress`, with these fields:

            | field | use |
            |---|---|
            | `ended` | `done` if the search is complete. |
            | `next` | To continue, pass it as `from`. With `order=newest`, pass it as `to`. |
            | `end` | Pass it as `from` to get the records that have arrived since. |
            | `unavailable` | The partitions that could not be read. |

            ## The schema registry

            The [registry](../build/schemas.md) has a port of its own. Its routes mean the same as in Confluent's REST API.
            Newer clients send more than it knows. So it ignores unknown fields in a body, and unknown parameters of a route that changes
            nothing.

            | route | parameters |
            |---|---|
            {{{string.Join('\n', AllRoutes.OfRegistry.Select(route => $"| {Name(route)} | {Parameters(route)} |"))}}}

            """.ReplaceLineEndings("\n"));
    }

    private static string Table(IEnumerable<HttpRoute> routes) => "| route | does | parameters |\n|---|---|---|\n"
        + string.Join('\n', routes.Select(route => $"| {Name(route)} | {route.Summary} | {Parameters(route)} |"));

    private static string Name(HttpRoute route) => $"`{(route.Method == HttpRoute.AnyMethod ? "GET" : route.Method)} {route.Pattern}`";

    private static string Parameters(HttpRoute route) => string.Join(", ", route.Input.Names.Select(name => $"`{name}`"));
}
