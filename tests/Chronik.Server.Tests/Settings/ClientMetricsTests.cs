using Chronik.Gateway.Telemetry;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests.Settings;

/// <summary>OpenTelemetry's variables, as its specification of exporters has them.</summary>
public sealed class ClientMetricsTests(SettingsFolder folder) : IClassFixture<SettingsFolder>
{
    private readonly Dictionary<string, string> _variables = new()
    {
        ["ENDPOINT"] = "https://all.example:4317",
        ["HEADERS"] = "key=secret",
    };

    [Fact]
    public void The_variables_for_metrics_take_precedence()
    {
        _variables["METRICS_ENDPOINT"] = "https://metrics.example/in";
        _variables["METRICS_PROTOCOL"] = "http/protobuf";
        _variables["METRICS_HEADERS"] = "key=own";
        _variables["TIMEOUT"] = "2500";
        _variables["CERTIFICATE"] = folder.TrustStore;
        _variables["METRICS_CLIENT_CERTIFICATE"] = _variables["METRICS_CLIENT_KEY"] = folder.KeyStore;
        ClientMetricsSettings settings = Parse().Gateway.ClientMetrics!;
        Assert.Equal((new Uri("https://metrics.example/in"), true, false), (settings.Endpoint, settings.HasPath, settings.UsesGrpc));
        Assert.Equal(("own", 2.5), (Assert.Single(settings.Headers).Value, settings.Timeout.TotalSeconds));
        Assert.Equal("CN=settings", Assert.Single(settings.Authorities!).Subject);
        Assert.Equal("CN=broker", settings.Certificate!.TargetCertificate.Subject);
    }

    [Theory]
    [InlineData("https://all.example:4318", true)]
    [InlineData("https://other.example:4317", false)]
    [InlineData("http://all.example:4317", false)]
    public void Headers_go_only_to_the_server_that_the_variables_name(string collector, bool getsHeaders)
    {
        ChronikOptions options = Parse("--set", $"chronik.client-metrics={collector}");
        Assert.Equal((getsHeaders, !getsHeaders), (options.Gateway.ClientMetrics!.Headers.Count == 1, options.Warnings.Count == 1));
    }

    [Theory]
    [InlineData("METRICS_ENDPOINT", "collector:4317")]
    [InlineData("METRICS_ENDPOINT", "https://user:password@collector:4317")]
    [InlineData("METRICS_PROTOCOL", "http/json")]
    [InlineData("CERTIFICATE", "missing.pem")]
    public void A_wrong_variable_is_named_and_nothing_is_sent(string name, string value)
    {
        _variables[name] = value;
        ChronikOptions options = Parse();
        Assert.Null(options.Gateway.ClientMetrics);
        Assert.Contains($"OTEL_EXPORTER_OTLP_{name}", Assert.Single(options.Warnings), StringComparison.Ordinal);
    }

    private ChronikOptions Parse(params string[] args) => CommandLine.Parse(
        args, name => _variables.GetValueOrDefault(name.Replace("OTEL_EXPORTER_OTLP_", "", StringComparison.Ordinal)), out _)!;
}
