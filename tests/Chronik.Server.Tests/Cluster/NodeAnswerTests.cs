using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Chronik.Server.Tests;

/// <summary>What <c>chronik cluster</c> says when a node fails, warns or is silent.</summary>
public sealed class NodeAnswerTests
{
    private const string Failure = """{"ok":false,"error":"UnknownServerError","message":"the disk is gone"}""";

    [Theory]
    [InlineData("status", 500, Failure, "/cluster/status: the disk is gone")]
    [InlineData("verify", 500, Failure, "/verify: the disk is gone")]
    [InlineData("verify", 200, $"{{}}\n{Failure}\n", "/verify: the disk is gone")]
    [InlineData("backup", 200, $"{{}}\n{Failure}\n", "/backup: the disk is gone")]
    [InlineData("status", 500, "", "answers with status 500, and names no cause")]
    [InlineData("drain 2", 502, "Bad Gateway", "answers with status 502: Bad Gateway")]
    [InlineData("demote 2", 404, """{"ok":false,"message":"There are /cluster/status and others."}""", "runs an older version")]
    [InlineData("status", 404, """{"ok":false,"message":"/api/v1/openapi.json lists all routes"}""", "runs an older version")]
    [InlineData("verify", 200, "<html>", "is not a node of this version")]
    public async Task A_failure_is_shown_with_its_cause(string command, int status, string body, string said)
    {
        (int code, string output, string errors) = await RunAsync(command, context =>
        {
            context.Response.StatusCode = status;
            context.Response.ContentType = "application/x-ndjson";
            return context.Response.WriteAsync(body);
        });
        Assert.Equal((1, ""), (code, output));
        Assert.Contains(said, errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_timeout_ends_the_wait_for_a_silent_node()
    {
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();
        (string Command, int Code)[] cases =
        [
            ("status --http", 1), ("status -b", 1), ("can-stop 1 --http", 1), ("can-stop 1 --wait --http", 3), ("verify --http", 3),
            ("drain 1 --http", 3),
        ];
        await Task.WhenAll(cases.Select(async one =>
        {
            (int code, string output, string errors) =
                await ClusterShell.RunAsync($"{one.Command} {silent.LocalEndpoint} --timeout 1".Split(' '));
            Assert.Equal(one, (one.Command, code));
            Assert.Contains("within 1 s (--timeout)", output + errors, StringComparison.Ordinal);
        }));
    }

    private static async Task<(int Code, string Output, string Errors)> RunAsync(string command, RequestDelegate answer)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        await using WebApplication node = builder.Build();
        node.Run(answer);
        await node.StartAsync();
        return await ClusterShell.RunAsync([.. command.Split(' '), "--http", node.Urls.Single()]);
    }
}
