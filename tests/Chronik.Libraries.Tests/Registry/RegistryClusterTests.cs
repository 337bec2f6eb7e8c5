using System.Collections.Concurrent;
using System.Text.Json;
using Chronik.Testing;

namespace Chronik.Registry.Tests;

[Trait("Tier", "2")]
public sealed class RegistryClusterTests : IDisposable
{
    private readonly HttpClient _http = new();
    private readonly ConcurrentDictionary<int, string> _given = new();
    private string[] _urls = [];
    private int _sizes;

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Ids_are_given_once_and_read_everywhere_while_the_leader_dies()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3, options => options.SchemaRegistry = true);
        _urls = cluster.SchemaRegistryUrl.Split(',');
        await Task.WhenAll(RegisterAsync(at: 1, readAt: 2), RegisterAsync(at: 2, readAt: 3), RegisterAsync(at: 3, readAt: 1));

        int leader = await cluster.LeaderOfAsync("_schemas");
        int[] others = [.. Enumerable.Range(1, 3).Where(node => node != leader)];
        await Task.WhenAll(RegisterAsync(others[0], others[1]), RegisterAsync(others[1], others[0]), cluster.LoseNodeAsync(leader));
        await cluster.BringBackAsync(leader);
        Assert.Equal(Enumerable.Range(1, _sizes), _given.Keys.Order());
        foreach ((int id, string schema) in _given) Assert.Equal(schema, await ReadAsync(leader, id));

        // Without a majority, consumers still get the schemas that their node knows.
        foreach (int node in others) await cluster.LoseNodeAsync(node);
        Assert.Equal(_given[1], await ReadAsync(leader, 1));
    }

    private async Task RegisterAsync(int at, int readAt)
    {
        for (int i = 0; i < 10; i++)
        {
            int size = Interlocked.Increment(ref _sizes);
            string schema = $$"""{"type":"fixed","name":"Code","size":{{size}}}""";
            using HttpResponseMessage answer = await _http.PostAsJsonAsync($"{_urls[at - 1]}/subjects/s{size}/versions", new { schema });
            string body = await answer.Content.ReadAsStringAsync();
            Assert.True(answer.IsSuccessStatusCode, body);
            int id = JsonElement.Parse(body).GetProperty("id").GetInt32();
            Assert.True(_given.TryAdd(id, schema), $"id {id} is given twice");
            Assert.Equal(schema, await ReadAsync(readAt, id));
        }
    }

    private Task<string> ReadAsync(int node, int id) => _http.GetStringAsync($"{_urls[node - 1]}/schemas/ids/{id}/schema");
}
