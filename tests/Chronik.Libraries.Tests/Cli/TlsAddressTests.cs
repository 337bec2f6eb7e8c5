using Chronik.Hosting;
using Chronik.Server.Configuration;
using Chronik.Testing;

namespace Chronik.Cli.Tests;

/// <summary>An address with SSL:// never means clear text.</summary>
public sealed class TlsAddressTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>, IDisposable
{
    private readonly UserShell _shell = new();

    public void Dispose() => _shell.Dispose();

    [Theory]
    [InlineData("SSL")]
    [InlineData("sasl_ssl")]
    public async Task Every_entrance_refuses_it_without_TLS(string protocol)
    {
        string plain = chronik.Broker.BootstrapServers;
        string address = $"{plain},{protocol}://{plain}";
        new ProfileStore(name => _shell.Variables[name]).Save(new Profile { Name = "older", Brokers = address });
        _shell.Variables[CommonOptions.BrokersVariable] = address;
        string[] lines =
        [
            $"produce t -b {address}", $"profile create p -b {address}", "topic list --profile older", "topic list", "cluster status",
            $"import plan -b {plain} --from {address}", $"import plan -b {plain} --from older",
        ];
        foreach (string line in lines) await _shell.ExpectAsync(line, 2, "needs TLS");
        ChronikStartException refused = Assert.Throws<ChronikStartException>(() => new RemoteChronikOptions().Check(address));
        Assert.Contains("needs Tls = true", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_works_with_TLS()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync(options => options.Tls = true);
        _shell.Write("ca.pem", broker.CaPem);
        await _shell.ExpectAsync($"profile create p -b SSL://{broker.BootstrapServers} --ca ~/ca.pem");
        await _shell.ExpectAsync("topic list");
    }
}
