using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Primitives;

namespace Chronik.Gateway.Tests;

/// <summary>An OpenTelemetry collector on the loopback interface that keeps what it gets.</summary>
internal sealed class FakeCollector : IAsyncDisposable
{
    private readonly WebApplication _application;
    private readonly TaskCompletionSource _answers = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private FakeCollector(WebApplication application) => _application = application;

    public Uri Address =>
        new(_application.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First());

    public ConcurrentQueue<(string Path, IHeaderDictionary Headers, byte[] Body)> Got { get; } = new();

    /// <summary>Writes the answer; null: everything is taken.</summary>
    public Func<HttpResponse, Task>? Respond { get; set; }

    /// <param name="isHeld">True: nothing is answered before <see cref="Answer"/>.</param>
    /// <param name="certificate">For TLS; clients must show the same one.</param>
    public static async Task<FakeCollector> StartAsync(bool usesGrpc = false, bool isHeld = false, X509Certificate2? certificate = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0").ConfigureKestrel(options => options.ConfigureEndpointDefaults(port =>
        {
            port.Protocols = usesGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1;
            if (certificate is null) return;
            port.UseHttps(new HttpsConnectionAdapterOptions
            {
                ServerCertificate = certificate,
                ClientCertificateMode = ClientCertificateMode.RequireCertificate,
                ClientCertificateValidation = (shown, _, _) => shown.Thumbprint == certificate.Thumbprint,
            });
        }));
        FakeCollector collector = new(builder.Build());
        if (!isHeld) collector.Answer();
        collector._application.Run(collector.TakeAsync);
        await collector._application.StartAsync();
        return collector;
    }

    public void Answer() => _answers.TrySetResult();

    public async ValueTask DisposeAsync()
    {
        Answer();
        await _application.DisposeAsync();
    }

    private async Task TakeAsync(HttpContext context)
    {
        using MemoryStream body = new();
        await context.Request.Body.CopyToAsync(body);
        HeaderDictionary headers = new();
        foreach ((string name, StringValues value) in context.Request.Headers) headers[name] = value;
        Got.Enqueue((context.Request.Path, headers, body.ToArray()));
        await _answers.Task;
        if (Respond is { } respond)
        {
            await respond(context.Response);
            return;
        }

        if (context.Request.Protocol != HttpProtocol.Http2) return;
        context.Response.ContentType = "application/grpc";
        context.Response.AppendTrailer("grpc-status", "0");
    }
}
