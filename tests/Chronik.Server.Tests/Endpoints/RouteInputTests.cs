using System.Text;
using Chronik.Http;
using Microsoft.AspNetCore.Http;

namespace Chronik.Server.Tests;

/// <summary>Walks the routes of the HTTP port and of the schema registry.</summary>
public sealed class RouteInputTests
{
    private static readonly HttpRoute[] All = [.. AllRoutes.OfHttpPort, .. AllRoutes.OfRegistry];

    private static IEnumerable<HttpRoute> Changes => All.Where(route => route.IsChange);

    [Fact]
    public void Only_lookups_of_schemas_are_exempt() => Assert.Equal(
        ["/", "/subjects/{subject}", "/compatibility/subjects/{subject}/versions", "/compatibility/subjects/{subject}/versions/{version}"],
        All.Except(Changes).Where(route => route.Method is not ("GET" or HttpRoute.AnyMethod)).Select(route => route.Pattern));

    [Fact]
    public Task A_dry_run_reaches_only_the_routes_that_have_one() => Assert.AllAsync(Changes, async route =>
        Assert.Equal(route.Input.Flags.Contains("dry-run"), await InputCheck.FindRefusalAsync(Request("dry-run=true"), route) is null));

    [Theory]
    [InlineData("dry-run")]
    [InlineData("dry-run=")]
    [InlineData("dry-run=1")]
    [InlineData("dry-run=True")]
    [InlineData("dry-run=true&dry-run=false")]
    [InlineData("dryRun=All")]
    [InlineData("DRY_RUN=yes")]
    [InlineData("--dry-run")]
    [InlineData("amp;dry-run=true")]
    [InlineData("Dry-Run=true")]
    [InlineData("rehearse=true")]
    [InlineData("mode=dry-run")]
    [InlineData("execute=false")]
    public Task No_other_spelling_reaches_a_change(string query) => AssertRefusedAsync(Changes, () => Request(query));

    [Theory]
    [InlineData("""{"dry-run": true}""")]
    [InlineData("""{"topic": "orders"}""")]
    [InlineData("reason=x")]
    [InlineData("{}                    x")]
    public Task A_body_that_nobody_would_read_is_refused(string body) =>
        AssertRefusedAsync(All.Where(route => route.Input is { HasBody: false, AllowsOthers: false }), () => Request("", body));

    [Theory]
    [InlineData("")]
    [InlineData("{}\r\n")]
    public Task An_empty_body_passes(string body) =>
        Assert.AllAsync(All, async route => Assert.Null(await InputCheck.FindRefusalAsync(Request("", body), route)));

    [Theory]
    [InlineData("X-Dry-Run", "true")]
    [InlineData("dryrun", "1")]
    public Task No_dry_run_in_a_header_reaches_a_change(string name, string value) => AssertRefusedAsync(Changes, () =>
    {
        HttpContext context = Request("");
        context.Request.Headers[name] = value;
        return context;
    });

    [Theory]
    [InlineData("/cluster/moves", "topic=orders", "topic is not a parameter here; there are: none")]
    [InlineData("/cluster/balance", "node=2", "node is not a parameter here; there are: dry-run")]
    [InlineData("/cluster/backup/topics/{topic}/restore", "as=b&untill=1", "untill is not a parameter here; there are: as, id, until,")]
    [InlineData("/cluster/balance", "rehearse=true", "rehearse is not a parameter here; there are: dry-run")]
    [InlineData("/cluster/nodes/{node}/drain", "dry-run=false", "dry-run is not a parameter")]
    [InlineData("/health/ready", "in-sync", "in-sync is true or false")]
    [InlineData("/cluster/backup/verify", "quick", "quick is true or false")]
    [InlineData("/cluster/moves", "nodeId=3", "nodeId is not a parameter")]
    [InlineData("/cluster/nodes/{node}/drain", "cancel=true", "cancel is not a parameter")]
    [InlineData("/subjects/{subject}", "version=7", "version is not a parameter")]
    [InlineData("/config", "subject=orders", "subject is not a parameter")]
    [InlineData("/cluster/restore", "latest=yes", "latest is true or false")]
    public async Task A_refusal_names_the_wrong_parameter_and_the_known_ones(string pattern, string query, string reason) =>
        Assert.StartsWith(reason, (await InputCheck.FindRefusalAsync(Request(query), RouteOf(pattern)))?.Reason);

    [Fact]
    public async Task Only_lookups_in_the_registry_take_an_unknown_parameter()
    {
        await AssertRefusedAsync(AllRoutes.OfHttpPort.Union(Changes), () => Request("colour=red"));
        foreach (HttpRoute lookup in AllRoutes.OfRegistry.Where(route => !route.IsChange))
            Assert.Null(await InputCheck.FindRefusalAsync(Request("colour=red"), lookup));
    }

    private static HttpRoute RouteOf(string pattern) => Changes.Concat(All).First(route => route.Pattern == pattern);

    private static Task AssertRefusedAsync(IEnumerable<HttpRoute> routes, Func<HttpContext> request) =>
        Assert.AllAsync(routes, async route => Assert.Equal(400, (await InputCheck.FindRefusalAsync(request(), route))?.Status));

    private static DefaultHttpContext Request(string query, string body = "") =>
        new() { Request = { QueryString = new QueryString($"?{query}"), Body = new MemoryStream(Encoding.UTF8.GetBytes(body)) } };
}
