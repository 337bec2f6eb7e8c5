using System.Diagnostics;
using System.Text.Json;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Browsers;

/// <summary>A test that needs a browser and Prometheus; skipped with the reason where one is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class OnCallFactAttribute : FactAttribute
{
    public OnCallFactAttribute() =>
        Skip = new ChromiumFactAttribute().Skip ?? (Prometheus.Program is null ? "there is no prometheus on the PATH" : null);
}

/// <summary>A real Prometheus with our alerts. It scrapes and evaluates every other second.</summary>
internal sealed class Prometheus : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("chronik-prometheus-");
    private readonly HttpClient _http;
    private readonly Process _process;

    private Prometheus(IEnumerable<ChronikHost> hosts)
    {
        string config = Path.Combine(_folder.FullName, "prometheus.yaml");
        File.WriteAllText(config, $$"""
            global: {scrape_interval: 2s, evaluation_interval: 2s}
            rule_files: ['{{Path.Combine(AppContext.BaseDirectory, "alerts.yaml")}}']
            scrape_configs:
              - job_name: chronik
                static_configs: [{targets: [{{string.Join(", ", hosts.Select(host => $"'{host.HttpAddress.Authority}'"))}}]}]
            """);
        string address = $"127.0.0.1:{FreePort.Next()}";
        _http = new HttpClient { BaseAddress = new Uri($"http://{address}/api/v1/") };
        _process = Process.Start(
            Program!,
            [$"--config.file={config}", $"--storage.tsdb.path={_folder.FullName}", $"--web.listen-address={address}", "--log.level=error"]);
    }

    public static string? Program { get; } = Chromium.Find("PATH", "prometheus", "prometheus.exe");

    /// <summary>Completes when all hosts were scraped.</summary>
    public static async Task<Prometheus> StartAsync(IReadOnlyList<ChronikHost> hosts)
    {
        Prometheus prometheus = new(hosts);
        try
        {
            await Eventually.GetAsync(() => prometheus.QueryAsync("up == 1", "instance"), up => up.Length == hosts.Count);
            return prometheus;
        }
        catch
        {
            await prometheus.DisposeAsync();
            throw;
        }
    }

    /// <summary>Some labels of each series, joined by spaces and sorted. Empty while Prometheus starts.</summary>
    public async Task<string[]> QueryAsync(string query, params string[] labels)
    {
        try
        {
            JsonElement answer = JsonElement.Parse(await _http.GetStringAsync($"query?query={Uri.EscapeDataString(query)}"));
            return [.. answer.Items("data.result").Select(series => series.At("metric").Texts(labels)).Order(StringComparer.Ordinal)];
        }
        catch (HttpRequestException failure) when (failure.StatusCode != System.Net.HttpStatusCode.BadRequest && !_process.HasExited)
        {
            return [];
        }
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _http.Dispose();
        _folder.Delete(recursive: true);
    }
}
