using System.Security.Claims;
using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.IdentityModel.Tokens;
using OpenIddict.Abstractions;
using OpenIddict.Server;

namespace Chronik.Client.Tests;

/// <summary>OpenIddict on loopback. It gives a token to each client that asks.</summary>
internal sealed class TokenIssuer : IAsyncDisposable
{
    private const string Audience = "chronik";
    private const string Name = "https://issuer.example/";

    private readonly HttpClient _http = new();
    private readonly WebApplication _app;
    private int _keyRequests;

    private TokenIssuer(TimeSpan lifetime)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddOpenIddict().AddServer(server =>
        {
            server.SetIssuer(Name).SetTokenEndpointUris("token").SetJsonWebKeySetEndpointUris("keys").AllowClientCredentialsFlow();
            server.AddEphemeralEncryptionKey().AddSigningCredentials(NewKey()).DisableAccessTokenEncryption();
            server.SetAccessTokenLifetime(lifetime).EnableDegradedMode().UseAspNetCore().DisableTransportSecurityRequirement();
            server.AddEventHandler<OpenIddictServerEvents.ValidateTokenRequestContext>(handler => handler.UseInlineHandler(_ => default));
            server.AddEventHandler<OpenIddictServerEvents.HandleTokenRequestContext>(handler => handler.UseInlineHandler(request =>
            {
                ClaimsIdentity client = new([new("sub", request.Request.ClientId!)], "test");
                request.SignIn(new ClaimsPrincipal(client).SetResources(Audience));
                return default;
            }));
        });
        _app = builder.Build();
        _app.Use((context, next) =>
        {
            if (context.Request.Path == "/keys") Interlocked.Increment(ref _keyRequests);
            return next(context);
        });
        _app.UseAuthentication();
    }

    public int KeyRequests => _keyRequests;

    private string Address => _app.Urls.Single();

    public static async Task<TokenIssuer> StartAsync(TimeSpan lifetime)
    {
        TokenIssuer issuer = new(lifetime);
        await issuer._app.StartAsync();
        return issuer;
    }

    /// <summary>Lets a broker accept this issuer's tokens, and no others.</summary>
    public void Configure(Testing.ChronikBrokerOptions broker)
    {
        broker.Users["unused"] = "turns logins on";
        broker.Settings["chronik.broker.sasl.enabled.mechanisms"] = "OAUTHBEARER";
        broker.Settings["chronik.broker.sasl.oauthbearer.jwks.endpoint.url"] = $"{Address}/keys";
        broker.Settings["chronik.broker.sasl.oauthbearer.expected.issuer"] = Name;
        broker.Settings["chronik.broker.sasl.oauthbearer.expected.audience"] = Audience;
        broker.Settings["chronik.broker.sasl.oauthbearer.clock.skew.seconds"] = "0";
    }

    public async Task<string> TokenAsync(CancellationToken cancel = default)
    {
        using FormUrlEncodedContent form =
            new([new("grant_type", "client_credentials"), new("client_id", "shop"), new("client_secret", "x")]);
        using HttpResponseMessage answer = await _http.PostAsync(new Uri($"{Address}/token"), form, cancel);
        string text = await answer.Content.ReadAsStringAsync(cancel);
        Assert.True(answer.IsSuccessStatusCode, text);
        return JsonElement.Parse(text).GetProperty("access_token").GetString()!;
    }

    /// <summary>Publishes a new key, signs with it at once, and withdraws the former one.</summary>
    public void ReplaceKey() =>
        _app.Services.GetRequiredService<IOptionsMonitor<OpenIddictServerOptions>>().CurrentValue.SigningCredentials[0] = NewKey();

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _app.DisposeAsync();
    }

    private static SigningCredentials NewKey() =>
        new(new RsaSecurityKey(RSA.Create(2048)) { KeyId = $"{Guid.NewGuid():N}" }, SecurityAlgorithms.RsaSha256);
}
