using System.Text;
using Chronik.Model;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>
/// Object stores that earlier releases wrote, each beside its broker's data folder. They have a transaction, a group's offset, an emptied
/// topic and a deleted one. The expected values are the releases' own answers.
/// </summary>
[Trait("Tier", "2")]
public sealed class ReleasedBackupTests : IAsyncLifetime
{
    private const string Level5 = "0.3-level5-with-store";
    private const string Level6 = "0.4-killed-with-store";
    private const string Level7 = "0.5-killed-with-store";
    private const string Level8 = "0.6-killed-with-store";

    private readonly BrokerProcess _broker = new()
    {
        Arguments = { "--set", "chronik.kafka.acls=log", "--set", "chronik.remote.upload-interval=200ms", "--registry", "127.0.0.1:0" },
    };

    private string Store => ReleasedFolder.StoreOf(_broker);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _broker.DisposeAsync();

    [Theory]
    [InlineData(Level5)]
    [InlineData(Level6)]
    [InlineData(Level7)]
    [InlineData(Level8)]
    public async Task A_store_is_restored_and_gets_the_later_records(string release)
    {
        await ReleasedFolder.UnpackAsync(_broker, release);

        await RestoreAsync();
        await AssertContentAsync(release, laterOrders: "");
        await WriteAsync("restored");
        await ChronikAsync("cluster verify");

        _broker.Kill();
        await RestoreAsync();
        await AssertContentAsync(release, "restored\n");
    }

    [Theory]
    [InlineData(Level5)]
    [InlineData(Level6)]
    [InlineData(Level7)]
    [InlineData(Level8)]
    public async Task An_upgraded_broker_goes_on_with_its_store(string release)
    {
        await ReleasedFolder.StartAsync(_broker, release);
        await ChronikAsync("topic create added -c remote.storage.enable=true");
        await ChronikAsync("produce added", "described\n");
        await CopiedAsync("described");
        await WriteAsync("upgraded");
        Assert.True(StoreHas("cluster", "checksum"));

        await ChronikAsync($"cluster level {FeatureLevel.Newest}");
        await WriteAsync("raised");
        await ChronikAsync("cluster verify");

        _broker.Kill();
        await RestoreAsync();
        await AssertContentAsync(release, "upgraded\nraised\n");
    }

    private async Task AssertContentAsync(string release, string laterOrders)
    {
        Assert.Equal($"a\nb\nc\n{laterOrders}", await ChronikAsync("consume orders -p 0"));
        Assert.Equal("x\ny\n", await ChronikAsync("consume orders -p 1"));
        Assert.Equal("new\n", await ChronikAsync("consume emptied"));
        Assert.DoesNotContain("gone", await ChronikAsync("topic list"), StringComparison.Ordinal);
        Assert.Matches("orders\t0\t2\t", await ChronikAsync("group describe readers"));
        if (release == Level5) return; // That release copied neither compacted topics nor users and positions.

        // The tombstone of bert expires a day after the release's compaction. 0.6 had not compacted its copy that far.
        const string Compacted = "carl:3-30\n(bert:\n)?";
        string between = release == Level8 ? $"(bert:3-30\ncarl:3-30\nbert:\n|{Compacted})" : Compacted;
        Assert.Matches($"^anna:3-30\n{between}dora:4\n$", await ChronikAsync("consume keyed -K :"));
        Assert.Equal("moved\n", await ChronikAsync("get people anna --history"));
        Assert.Equal("{\"goods\": \"tea\"}\n", await ChronikAsync("consume typed --value-format json"));
        Assert.Equal("soon\n", await ChronikAsync("consume due"));
        Assert.Matches(@"^2090-01-01\S+\t0\t1\tid1\t-\n$", await ChronikAsync("schedule list later"));
        Assert.Matches("anna.*SCRAM-SHA-512", await ChronikAsync("user list"));
        Assert.Equal("three\n", await ChronikAsync("consume jobs --share-group workers -n 1 --release"));
        if (release != Level8) return;

        // The first 33 records are in a joined object.
        Assert.Equal(string.Concat(Enumerable.Range(1, 40).Select(number => $"{number}\n")), await ChronikAsync("consume many"));
    }

    private async Task RestoreAsync()
    {
        Directory.Delete(_broker.Data, recursive: true);
        await _broker.StartAsync();
        await ChronikAsync("cluster restore --force");
    }

    private async Task WriteAsync(string value)
    {
        await ChronikAsync("produce orders -p 0", $"{value}\n");
        await CopiedAsync(value);
    }

    private Task CopiedAsync(string value) => Eventually.TrueAsync(() => StoreHas("topics", value));

    /// <summary>Reads only the objects whose names are numbers, so no unfinished file counts.</summary>
    private bool StoreHas(string folder, string text)
    {
        try
        {
            return Directory.EnumerateFiles(Path.Combine(Store, folder), "*", SearchOption.AllDirectories)
                .Where(file => Path.GetFileName(file).All(letter => letter == '-' || char.IsAsciiDigit(letter)))
                .Any(file => File.ReadAllBytes(file).AsSpan().IndexOf(Encoding.UTF8.GetBytes(text)) >= 0);
        }
        catch (IOException)
        {
            return false; // The broker has deleted an old object meanwhile.
        }
    }

    private Task<string> ChronikAsync(string command, string? input = null) =>
        Shell.RunAsync(Shell.Chronik, [.. command.Split(' '), "-b", _broker.Bootstrap], input);
}
