using System.Net.Http.Headers;

namespace Chronik.Server.Tests.Metrics;

/// <summary>Requests the nodes' metrics, like Prometheus.</summary>
internal static class Scrape
{
    /// <summary>The header of Prometheus' requests.</summary>
    private const string Accept =
        "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.6,application/openmetrics-text;version=0.0.1;q=0.5,"
        + "text/plain;version=1.0.0;escaping=allow-utf-8;q=0.4,text/plain;version=0.0.4;q=0.3,*/*;q=0.2";

    /// <summary>Waits for a node's metrics, which appear moments after it is ready.</summary>
    public static async Task<(string Text, HttpContentHeaders Headers)> OfAsync(ChronikHost host)
    {
        using HttpClient client = new() { BaseAddress = host.HttpAddress };
        client.DefaultRequestHeaders.Add("Accept", Accept);
        client.DefaultRequestHeaders.Add("Accept-Encoding", "gzip");
        (string, HttpContentHeaders)? found = null;
        await Eventually.TrueAsync(async () =>
        {
            using HttpResponseMessage response = await client.GetAsync(new Uri("/metrics", UriKind.Relative));
            if (response.IsSuccessStatusCode) found = (await response.Content.ReadAsStringAsync(), response.Content.Headers);
            return found is not null;
        });
        return found!.Value;
    }
}
