using System.Net;
using System.Net.Sockets;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client.Tests;

/// <summary>The only broker is frozen: its port accepts connections, and never answers.</summary>
public sealed class SilentBrokerTests : IDisposable
{
    private readonly TcpListener _frozen = new(IPAddress.Loopback, 0);

    public SilentBrokerTests() => _frozen.Start();

    private string Address => $"{_frozen.LocalEndpoint}";

    public void Dispose() => _frozen.Dispose();

    [Theory]
    [Trait("Tier", "2")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_health_check_has_its_own_short_time_limit(bool usesTls)
    {
        await using WorkerApp app = await ClientApp.StartAsync(Address, _ => { }, "chronik:Timeout=01:00:00", $"chronik:Tls={usesTls}");

        HealthReportEntry entry = (await app.CheckHealthAsync()).Entries["chronik-client"];

        Assert.Equal(HealthStatus.Unhealthy, entry.Status);
        Assert.Contains($"{Address}: no answer within 3 s", entry.Description);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task The_health_check_adds_the_time_that_GetLogin_may_take()
    {
        ChronikClientOptions options = new() { Tls = true, GetLogin = _ => throw new InvalidOperationException("TLS comes first") };
        ExternalDialer dialer = new(Address, options) { ConnectTimeout = TimeSpan.FromSeconds(4) };

        HealthCheckResult result = await new ClientHealth().CheckAsync(dialer, CancellationToken.None);

        Assert.Contains("4 s", result.Description); // The connection's own limit has ended the check.
    }

    [Fact]
    public async Task A_caller_with_a_short_timeout_waits_no_longer_for_the_first_answer()
    {
        ExternalDialer dialer = new(Address, new ChronikClientOptions()) { ConnectTimeout = TimeSpan.FromHours(1) };

        Task opening = dialer.OpenAsync(Address, TimeSpan.FromMilliseconds(50), CancellationToken.None);

        await Assert.ThrowsAsync<ConnectionLostException>(() => opening.WaitAsync(Eventually.Timeout));
    }
}
