using System.Net;
using System.Text.Json;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Http;
using Chronik.Model;
using Chronik.Security;
using Chronik.WebConsole;
using Microsoft.AspNetCore.Http;

namespace Chronik.Server.Tests.Api;

/// <summary>The console takes a new password only where a Kafka port would.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class ConsolePasswordTests(ConsoleBroker broker)
{
    private const string Far = "192.0.2.7";
    private const string Unencrypted = "without encryption";

    [Theory]
    [InlineData("127.0.0.1", "", null, null)]
    [InlineData("::1", "", "Origin http://localhost:9644", null)]
    [InlineData("127.0.0.1", "", "Origin https://proxy.example", null)]
    [InlineData("127.0.0.1", "", "Origin http://proxy.example", Unencrypted)]
    [InlineData("127.0.0.1", "", "Forwarded for=192.0.2.7;Proto=\"http\",proto=https", Unencrypted)]
    [InlineData("127.0.0.1", "", "Forwarded for=192.0.2.7;proto=https", null)]
    [InlineData("127.0.0.1", "HTTP SASL", "X-Forwarded-Proto http", Unencrypted)]
    [InlineData(Far, "SASL nodes", null, Unencrypted)]
    [InlineData(Far, "", "Origin https://proxy.example", Unencrypted)]
    [InlineData(Far, "", "X-Forwarded-Proto https", Unencrypted)]
    [InlineData(Far, "HTTP nodes", null, "No Kafka listener has TLS")]
    [InlineData(Far, "HTTP SASL", null, null)]
    public void A_password_needs_TLS_or_the_own_machine(string from, string withTls, string? header, string? refusal)
    {
        DefaultHttpContext context = new() { Connection = { RemoteIpAddress = IPAddress.Parse(from) } };
        if (header?.Split(' ') is [string name, string value]) context.Request.Headers[name] = value;
        EntranceRow[] endpoints =
            [.. ((string[])["SASL", "HTTP", "nodes"]).Select(one => new EntranceRow(one, "", withTls.Split(' ').Contains(one), "", null))];
        string? found = ConsolePasswords.RefusalOf(context, endpoints);
        if (refusal is null) Assert.Null(found);
        else Assert.Contains(refusal, found);
    }

    [Theory]
    [InlineData("users", "")]
    [InlineData("users", "?dry-run=true")]
    [InlineData("users/password", "")]
    public async Task A_remote_caller_sets_no_password_over_plain_HTTP_although_it_may_do_all_else(string path, string query)
    {
        using MemoryStream body = new(JsonSerializer.SerializeToUtf8Bytes(new { name = "remote", password = "readable" }));
        DefaultHttpContext context = new()
        {
            Connection = { RemoteIpAddress = IPAddress.Parse(Far) },
            Request = { Body = body, QueryString = new QueryString(query) },
        };
        context.Features.Set(new HttpCaller(new Security.Client(Principal.Anonymous, Far), Access: null, ClientDenialReason: null));
        using ApiCall call = new(broker.Host.Console!.Api, context) { Timeout = Eventually.Timeout };
        ApiRoute route = ApiV1.Routes.Single(one => one.Method == "POST" && one.Path == path);
        Assert.Contains(Unencrypted, (await Assert.ThrowsAsync<ApiException>(() => route.ServeAsync(call))).Message);
        Assert.DoesNotContain(broker.Host.Node!.Metadata.Security.Credentials.Keys, user => user.Name == "remote");
    }

    [Fact]
    public async Task The_Kafka_connections_of_the_console_take_no_password()
    {
        using KafkaCluster kafka = ConsoleBroker.Connect(broker.Host);
        ClientException refusal =
            await Assert.ThrowsAsync<ClientException>(() => UserChanges.SetPasswordAsync(kafka, "remote", "readable"));
        Assert.Equal(KafkaError.PolicyViolation, refusal.Error);
    }
}
