using System.Net;
using System.Text;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Server.Configuration;
using Chronik.Server.Endpoints;
using Chronik.WebConsole;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chronik.Server.Tests;

/// <summary>The route table of a node that is starting, with one more family.</summary>
public sealed class RouteTableTests : IAsyncLifetime
{
    private readonly WebApplication _app;

    public RouteTableTests()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore();
        builder.Services.AddRoutingCore();
        _app = builder.Build();
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _app.DisposeAsync();

    [Theory]
    [InlineData("GET", "/shop/items/A.b", "200 [A.b]")]
    [InlineData("GET", "/shop/items/a%2Fb", "200 [a%2Fb]")]
    [InlineData("GET", "/shop/items/", "200 []")]
    [InlineData("GET", "/shop/items//price", "200 []")]
    [InlineData("GET", "/shop/items/a/", "404 ")]
    [InlineData("GET", "/shop/ITEMS/a", "404 ")]
    [InlineData("GET", "/shop//items/a", "404 ")]
    [InlineData("GET", "/SHOP/items/a", "404 no family")]
    [InlineData("GET", "", "404 no family")]
    [InlineData("HEAD", "/shop/items/a", "405 /shop/items/a takes GET, DELETE")]
    [InlineData("GET", "/shop/forgotten", "403 this route does not state who may use it")]
    public async Task A_path_reaches_only_the_route_that_is_spelt_like_it(string method, string path, string answer) =>
        Assert.Equal(answer, await SendAsync(AccessMode.Off, method, path));

    [Theory]
    [InlineData("GET", "/shop/items/a")]
    [InlineData("PUT", "/shop/items/a")]
    [InlineData("GET", "/shop/none")]
    [InlineData("GET", "/none")]
    public async Task Host_name_and_login_are_checked_before_every_answer(string method, string path)
    {
        Assert.StartsWith("403 other.example is not known", await SendAsync(AccessMode.On, method, path, host: "other.example"));
        Assert.Equal("503 the node is starting", await SendAsync(AccessMode.On, method, path));
    }

    [Fact]
    public async Task A_route_refuses_other_sites_unless_it_says_otherwise() => Assert.StartsWith(
        "403 asked by a page of", await SendAsync(AccessMode.Off, "DELETE", "/shop/items/a", origin: "http://other.example"));

    [Theory]
    [InlineData("/cluster/status")]
    [InlineData("/cluster/none")]
    [InlineData("/api/v1/cluster")]
    [InlineData("/api/v1/session")]
    [InlineData("/api/v1/topics")]
    public async Task The_console_has_no_data_while_the_node_is_starting(string path) =>
        Assert.StartsWith("503", await SendAsync(AccessMode.Off, "GET", path));

    [Fact]
    public async Task A_failing_route_says_its_cause()
    {
        _app.Urls.Add("http://127.0.0.1:0");
        _app.Run(TableOf(AccessMode.Off).RespondAsync);
        await _app.StartAsync();
        using HttpClient client = new();
        using HttpResponseMessage response = await client.GetAsync(new Uri($"{_app.Urls.Single()}/shop/broken"));
        Assert.Equal(HttpStatusCode.InternalServerError, response.StatusCode);
        Assert.Contains("IOException: the shelf fell", await response.Content.ReadAsStringAsync());
    }

    private RouteTable TableOf(AccessMode mode)
    {
        HttpLogins logins = new(new AccessSettings { Mode = mode }, new NodeEndpoints(ChronikOptions.Load()).HttpPolicy);
        AuditLog audit = new(NullLogger.Instance, TimeProvider.System);
        HttpGuard guard = new(new HostNames([], _ => { }), logins);
        return new(guard, [new ShopRoutes(), .. NodeConsole.Routes(() => null, audit)], "no family", _app.Services);
    }

    private async Task<string> SendAsync(AccessMode mode, string method, string path, string host = "localhost", string? origin = null)
    {
        using MemoryStream body = new();
        DefaultHttpContext context = new();
        context.Connection.RemoteIpAddress = IPAddress.Loopback;
        context.Request.Method = method;
        context.Request.Path = new PathString(path);
        context.Request.Host = new HostString(host);
        if (origin is not null) context.Request.Headers.Origin = origin;
        context.Response.Body = body;
        await TableOf(mode).RespondAsync(context);
        return $"{context.Response.StatusCode} {Encoding.UTF8.GetString(body.ToArray()).TrimEnd()}";
    }

    private sealed class ShopRoutes : RouteFamily
    {
        private static readonly RouteAccess Operators = new(HttpAudience.Operators);

        public override IEnumerable<HttpRoute> Routes =>
        [
            new("GET", "/shop/items/{item}", Operators, EchoAsync),
            new("DELETE", "/shop/items/{item}", Operators, EchoAsync),
            new("GET", "/shop/items/{item}/price", Operators, EchoAsync),
            new("GET", "/shop/forgotten", default, EchoAsync),
            new("GET", "/shop/broken", Operators, _ => throw new IOException("the shelf fell")),
        ];

        public override RouteAccess AccessWithoutRoute => Operators;

        public override bool Owns(PathString path) => path.StartsWithSegments("/shop", StringComparison.Ordinal);

        private static Task EchoAsync(HttpContext context) =>
            PlainText.WriteAsync(context, StatusCodes.Status200OK, $"[{context.Request.RouteValues["item"]}]");
    }
}
