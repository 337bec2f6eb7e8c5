using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Logins;

namespace Chronik.Server.Tests.Registry;

/// <summary>One broker with a registry, logins and ACLs. Each test has subjects and users of its own.</summary>
[CollectionDefinition(nameof(RestBroker))]
public sealed class RestBroker : IAsyncLifetime, ICollectionFixture<RestBroker>
{
    private const string Password = "first";

    private static readonly HttpClient Http = new();

    internal long Memory { get; init; }

    internal LoginHost Node { get; private set; } = null!;

    internal Task<RestAnswer> SendAsync(string request, object? body = null, params (string Name, string Value)[] headers) =>
        SendAsAsync("admin", request, body, headers);

    /// <param name="line">The method and the path.</param>
    /// <param name="body">A string is sent as it is.</param>
    internal async Task<RestAnswer> SendAsAsync(string user, string line, object? body = null, params (string Name, string Value)[] headers)
    {
        using HttpRequestMessage request = new(new HttpMethod(line.Split(' ')[0]), new Uri(Node.Host.RegistryAddress!, line.Split(' ')[1]));
        request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{Password}")));
        MediaTypeHeaderValue type = new("application/vnd.schemaregistry.v1+json");
        if (body is not null) request.Content = new StringContent(body as string ?? JsonSerializer.Serialize(body), type);
        foreach ((string name, string value) in headers)
        {
            if (name == "Content-Type") request.Content!.Headers.ContentType = MediaTypeHeaderValue.Parse(value);
            else request.Headers.Add(name, value);
        }

        using HttpResponseMessage response = await Http.SendAsync(request);
        return new RestAnswer((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>Adds a user with one permission on a topic.</summary>
    internal async Task GrantAsync(string user, string operation, string topic)
    {
        await Node.AddUserAsync(user, Password);
        using ApiClient admin = new(Node.Host, $"admin:{Password}");
        await admin.CallAsync("POST", "rights", new { user, operation, topic });
    }

    public async Task InitializeAsync()
    {
        using SecretFile password = new(Password);
        Node = await LoginHost.StartAsync(
            ("chronik.admin-password-file", password.Name), ("chronik.kafka.acls", "on"), ("chronik.broker.super.users", "User:admin"),
            ("chronik.registry", "127.0.0.1:0"), ("chronik.limits.schema-memory", $"{Memory}"));
    }

    public async Task DisposeAsync() => await Node.DisposeAsync();
}

internal sealed record RestAnswer(int Status, string Text)
{
    public string? this[string path] => JsonElement.Parse(Text).Text(path);
}
