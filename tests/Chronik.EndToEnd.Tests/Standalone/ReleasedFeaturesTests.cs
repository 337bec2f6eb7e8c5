using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>
/// Data folders of the releases from 0.2 on, each with the features of its level. The expected values are the releases' own answers.
/// </summary>
[Trait("Tier", "2")]
public sealed class ReleasedFeaturesTests : IAsyncLifetime
{
    private readonly BrokerProcess _broker = new();
    private readonly string _registry = $"127.0.0.1:{FreePort.Next()}";

    public ReleasedFeaturesTests() => _broker.Arguments.AddRange(["--set", "chronik.kafka.acls=log", "--registry", _registry]);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _broker.DisposeAsync();

    [ClientFact(Client.Kcat)]
    public async Task Level_3_keeps_its_transactions_and_compacted_topics()
    {
        await ReleasedFolder.StartAsync(_broker, "0.2-killed");
        await AssertRecordsAsync("118ffd1fc277319c", "14e132a0c3b62862");
    }

    [ClientFact(Client.Kcat)]
    public async Task Level_4_keeps_its_users_and_groups()
    {
        await ReleasedFolder.StartAsync(_broker, "0.3-level4-killed");
        await AssertRecordsAsync("86ed46299d3158c8", "66a5fc55c157a748", "large");
        await AssertUsersAndGroupsAsync();
    }

    [ClientFact(Client.Kcat)]
    public async Task Level_5_keeps_its_schemas_versions_schedules_and_letters()
    {
        await ReleasedFolder.StartAsync(_broker, "0.3-level5-killed");
        Assert.Matches(@"^2090-01-01\S+\t0\t20\tid1\t-\n2090-01-03\S+\t0\t22\tid3\t-\n$", await ChronikAsync("schedule list later"));
        Assert.Equal("{\"goods\": \"tea\"}\n", await ChronikAsync("consume typed --value-format json"));
        Assert.Equal("step 1\nstep 2\nstep 3\n", await ChronikAsync("get accounts a-1 --history"));
        await AssertRecordsAsync("2a0b163e05ffb21a", "3769dc170535077b", "large", "accounts", "due", "later", "dlq.jobs");
        await AssertUsersAndGroupsAsync();
        Assert.Equal(HttpStatusCode.OK, await RegisterUnfitDefaultAsync());
        Assert.Contains("schedule.id.scope\ttopic\tdefault", await ChronikAsync("topic config later")); // One partition.
    }

    [Fact]
    public async Task Level_6_keeps_its_copied_topics_and_erasures()
    {
        await ReleasedFolder.StartAsync(_broker, "0.4-killed-with-store");
        await AssertCopiedTopicsAsync();
        Assert.Equal(HttpStatusCode.OK, await RegisterUnfitDefaultAsync());
    }

    [Fact]
    public async Task Level_7_keeps_its_imports_and_dropped_records()
    {
        await ReleasedFolder.StartAsync(_broker, "0.5-killed-with-store");
        await AssertCopiedTopicsAsync();
        Assert.Equal(HttpStatusCode.OK, await RegisterUnfitDefaultAsync());
        const string Imported = "0\t0\t1-a\n0\t1\t1-b\n0\t3\t2-a\n0\t4\t2-b\n";
        Assert.Equal($"{Imported}0\t6\tafter\n", await ChronikAsync("consume moved --offsets"));
        Assert.Equal(Imported, await ChronikAsync("consume moving --offsets"));
        Assert.Matches(@"chronik\.import\.source\t\S+\ttopic", await ChronikAsync("topic config moving"));
        Assert.Contains("\"dropped\":3,", await ChronikAsync("group describe dropping --json"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Level_8_keeps_its_ordered_queue_and_joined_objects()
    {
        await ReleasedFolder.StartAsync(_broker, "0.6-killed-with-store");
        await AssertCopiedTopicsAsync();
        Assert.Contains("share.ordering\tkey", await ChronikAsync("group config ordered"), StringComparison.Ordinal);
        Assert.Matches("steps\t0\t1\t4\t3\t", await ChronikAsync("group describe ordered"));
        string taken = await ChronikAsync("consume steps --share-group ordered -n 3 --follow");
        Assert.Equal("paid\nother\nshipped\n", taken); // The second record of the key waits until the first is accepted.
        await ChronikAsync("cluster verify");
    }

    /// <summary>The first 16 digits that `LC_ALL=C sort | sha256sum` prints.</summary>
    private static string Digest(IEnumerable<string> lines) => Convert.ToHexStringLower(
        SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', lines.Order(StringComparer.Ordinal)) + "\n")))[..16];

    private async Task AssertRecordsAsync(string allRecords, string lastOfEachKey, params string[] moreTopics)
    {
        List<string> records = [];
        foreach (string topic in (string[])["plain", "stamped", "rolled", "paid", .. moreTopics])
            records.AddRange(await ReadAsync(topic, "%t %p %o %T %k %h %s\n"));
        Assert.Equal(allRecords, Digest(records));
        string[] keyed = await ReadAsync("keyed", "%k %p %o %T %s\n");
        Assert.Equal(lastOfEachKey, Digest(keyed.GroupBy(line => line.Split(' ')[0]).Select(key => key.Last())));
        Assert.Matches("plain\t2\t300\t", await ChronikAsync("group describe readers"));
    }

    private async Task AssertCopiedTopicsAsync()
    {
        Assert.Equal("a\nb\nc\n", await ChronikAsync("consume orders -p 0"));
        Assert.Equal("new\n", await ChronikAsync("consume emptied"));
        Assert.Matches("^anna:3-30\ncarl:3-30\n(bert:\n)?dora:4\n$", await ChronikAsync("consume keyed -K :"));
        Assert.Equal("moved\n", await ChronikAsync("get people anna --history"));
        Assert.Equal("{\"goods\": \"tea\"}\n", await ChronikAsync("consume typed --value-format json"));
        Assert.Matches(@"^2090-01-01\S+\t0\t1\tid1\t-\n$", await ChronikAsync("schedule list later"));
        Assert.Matches("orders\t0\t2\t", await ChronikAsync("group describe readers"));
        Assert.Matches("jobs\t0\t2\t", await ChronikAsync("group describe workers"));
        await AssertShareGroupGoesOnAsync("jobs", ["three"], end: 3);
        Assert.Matches("anna.*producer_byte_rate", await ChronikAsync("quota list"));
        Assert.Matches("anna.*Write.*orders", await ChronikAsync("acl list"));
    }

    private async Task AssertUsersAndGroupsAsync()
    {
        Assert.Matches("anna.*SCRAM-SHA-512", await ChronikAsync("user list"));
        Assert.Matches("anna.*producer_byte_rate", await ChronikAsync("quota list"));
        Assert.Matches("anna.*pl", await ChronikAsync("acl list"));
        Assert.Matches("rolled\t0\t700\t", await ChronikAsync("group describe modern"));
        Assert.Matches("stamped\t0\t20\t", await ChronikAsync("group describe workers"));
        await AssertShareGroupGoesOnAsync("stamped", [.. Enumerable.Range(21, 30).Select(number => $"{number}")], end: 50);
    }

    /// <summary>Our client gets exactly the records that the release had left unfinished, and finishes them.</summary>
    private async Task AssertShareGroupGoesOnAsync(string topic, string[] unfinished, int end)
    {
        string taken = await ChronikAsync($"consume {topic} --share-group workers -n {unfinished.Length} --follow");
        Assert.Equal(unfinished, taken.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Matches($"{topic}\t0\t{end}\t{end}\t0\t", await ChronikAsync("group describe workers"));
    }

    private Task<HttpStatusCode> RegisterUnfitDefaultAsync() => AskRegistryAsync(
        HttpMethod.Post, "subjects/unfit/versions",
        new { schema = """{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":"x"}]}""" });

    private async Task<HttpStatusCode> AskRegistryAsync(HttpMethod method, string path, object body)
    {
        using HttpClient http = new();
        using HttpRequestMessage request = new(method, $"http://{_registry}/{path}") { Content = JsonContent.Create(body) };
        using HttpResponseMessage response = await http.SendAsync(request);
        return response.StatusCode;
    }

    private async Task<string[]> ReadAsync(string topic, string format) =>
        (await Shell.RunAsync("kcat", "-C", "-b", _broker.Bootstrap, "-t", topic, "-e", "-X", "fetch.wait.max.ms=10", "-f", format))
        .Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private Task<string> ChronikAsync(string command) => Shell.RunAsync(Shell.Chronik, [.. command.Split(' '), "-b", _broker.Bootstrap]);
}
