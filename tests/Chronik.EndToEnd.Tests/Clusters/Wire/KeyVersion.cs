using System.Net;
using System.Text.Json;
using Chronik.EndToEnd.Tests.Clusters.Processes;

namespace Chronik.EndToEnd.Tests.Clusters.Wire;

internal static class KeyVersion
{
    /// <summary>A key's version at any node; null without an answer.</summary>
    public static async Task<long?> ReadAsync(TestCluster cluster, string topic, string key)
    {
        NodeProcess node = cluster.AnyNode();
        using HttpClient http = node.NewHttpClient();
        try
        {
            Uri address = new($"http://{node.HttpAddress}/api/v1/topics/{topic}/keys/{key}");
            using HttpResponseMessage answer = await http.GetAsync(address);
            string body = await answer.Content.ReadAsStringAsync();
            if (answer.StatusCode == HttpStatusCode.NotFound && body.Contains("no record", StringComparison.Ordinal)) return 0;
            return answer.IsSuccessStatusCode ? JsonElement.Parse(body).GetProperty("version").GetInt64() : null;
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }
}
