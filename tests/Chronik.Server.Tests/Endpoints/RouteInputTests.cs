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
    [InlineData("dyr-run=true")]
    [InlineData("dry")]
    [InlineData("validate=true")]
    [InlineData("validate_only=true")]
    [InlineData("WhatIf")]
    [InlineData("mode=dry-run")]
    [InlineData("execute=false")]
    public Task No_other_spelling_reaches_a_change(string query) => AssertRefusedAsync(Changes, () => Request(query));

    [Theory]
    [InlineData("""{"dry-run": true}""")]
    [InlineData("\uFEFF{\"reason\": \"x\", \"dryRun\": \"true\"}")]
    [InlineData("""{"options": {"dryRun": true}}""")]
    [InlineData("""{"execute": false}""")]
    [InlineData("{validateOnly:true}")]
    [InlineData("reason=x&dry-run=true")]
    [InlineData("--b\r\nContent-Disposition: form-data; name=\"dry-run\"\r\n\r\ntrue\r\n--b--")]
    public Task No_dry_run_in_an_unread_body_reaches_a_change(string body) =>
        AssertRefusedAsync(Changes.Where(route => !route.Input.HasBody), () => Request("", body));

    [Theory]
    [InlineData("X-Dry-Run", "true")]
    [InlineData("X-Validate-Only", "1")]
    [InlineData("Prefer", "dry-run")]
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
    [InlineData("/cluster/moves", "nodeId=3", "nodeId is not a parameter")]
    [InlineData("/cluster/nodes/{node}/drain", "cancel=true", "cancel is not a parameter")]
    [InlineData("/subjects/{subject}", "version=7", "version is not a parameter")]
    [InlineData("/config", "subject=orders", "subject is not a parameter")]
    [InlineData("/cluster/restore", "latest=yes", "latest is true or false")]
    public async Task A_parameter_that_should_limit_a_change_is_not_ignored(string pattern, string query, string reason) =>
        Assert.StartsWith(reason, (await InputCheck.FindRefusalAsync(Request(query), RouteOf(pattern)))?.Reason);

    [Theory]
    [InlineData("/cluster/nodes/{node}/drain", "reason=repair", "", "reason was ignored")]
    [InlineData("/cluster/nodes/{node}/drain", "dry-run=false", "", "dry-run was ignored")]
    [InlineData("/cluster/nodes/{node}/drain", "gr%C3%BCn%0A", "", "gr%C3%BCn%0A was ignored")]
    [InlineData("/cluster/nodes/{node}/drain", "", """{"dryRun": false, "reason": "after the dry run"}""", "reads no body")]
    [InlineData("/cluster/nodes/{node}/drain", "execute=true", "", "execute was ignored")]
    [InlineData("/cluster/moves", "cancel=true", "", "cancel was ignored")]
    [InlineData("/health/ready", "in-sync", "", "in-sync has no value")]
    [InlineData("/cluster/status", "topic=a&dry-run", "", "dry-run was ignored")]
    [InlineData("/cluster/backup/verify", "quick", "", "quick has no value")]
    [InlineData("/subjects/{subject}/versions", "normalize=true&verbose=true", "", "verbose was ignored")]
    public async Task Harmless_input_gets_a_warning(string pattern, string query, string body, string warning)
    {
        HttpContext context = Request(query, body);
        Assert.Null(await InputCheck.FindRefusalAsync(context, RouteOf(pattern)));
        Assert.Contains(warning, Assert.Single(context.Response.Headers.Warning.ToArray()));
    }

    [Theory]
    [InlineData("/cluster/moves", """{"topic": "orders"}""")]
    [InlineData("/cluster/nodes/{node}/demote", """{"cancel": true}""")]
    public Task A_field_that_should_limit_a_change_is_not_ignored(string pattern, string body) =>
        AssertRefusedAsync([RouteOf(pattern)], () => Request("", body));

    [Fact]
    public Task No_route_is_silent_about_an_unknown_parameter() => Assert.AllAsync(All, async route =>
    {
        HttpContext context = Request("colour=red");
        HttpRefusal? refusal = await InputCheck.FindRefusalAsync(context, route);
        Assert.Equal(route.Input.IsStrict, refusal is not null);
        Assert.Contains("colour", refusal?.Reason ?? $"{context.Response.Headers.Warning}");
    });

    private static HttpRoute RouteOf(string pattern) => Changes.Concat(All).First(route => route.Pattern == pattern);

    private static Task AssertRefusedAsync(IEnumerable<HttpRoute> routes, Func<HttpContext> request) =>
        Assert.AllAsync(routes, async route => Assert.Equal(400, (await InputCheck.FindRefusalAsync(request(), route))?.Status));

    private static DefaultHttpContext Request(string query, string body = "") =>
        new() { Request = { QueryString = new QueryString($"?{query}"), Body = new MemoryStream(Encoding.UTF8.GetBytes(body)) } };
}
