using Chronik.Broker.Backup;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>Damage in a description or an owner object is refused, and the advice in the message repairs it.</summary>
public sealed class DamagedObjectTests
{
    private readonly MemoryStore _store = new();

    [Theory]
    [InlineData("owner/")]
    [InlineData("cluster/")]
    public async Task A_running_cluster_writes_the_newest_object_again_once_it_is_moved_out(string prefix)
    {
        await using (NodeFixture node = await StartWithAsync(Quick(_store)))
        {
            await FillAsync(node, records: 1);
            await VerifiedAsync(node);
            string key = Damage(KeysBelow(prefix)[^1]);

            Assert.Contains((await VerifyAsync(node)).Faults, fault => IsAbout(key, fault));
            _store.Delete([key], default);
            await VerifiedAsync(node);
        }

        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Assert.Single(NodeFixture.Values(await ServedAsync(fresh)));
    }

    [Theory]
    [InlineData("owner/")]
    [InlineData("cluster/")]
    public async Task A_restore_refuses_a_damaged_object(string prefix)
    {
        await using (NodeFixture node = await StartWithAsync(Quick(_store))) await FillAsync(node, records: 1);
        string key = Damage(KeysBelow(prefix)[^1]);

        await using NodeFixture fresh = await StartWithAsync(Quick(_store));
        ObjectStoreException refusal =
            await Assert.ThrowsAsync<ObjectStoreException>(() => fresh.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true)));

        Assert.True(IsAbout(key, refusal.Message), refusal.Message);
    }

    [Fact]
    public async Task An_older_description_is_named_until_it_is_moved_out()
    {
        await using NodeFixture node = await StartWithAsync(Quick(_store));
        await FillAsync(node, records: 1);
        string key = KeysBelow("cluster/")[^1];
        await node.CreateAsync("later");
        await VerifiedAsync(node);
        Damage(key);

        Assert.True(IsAbout(key, Assert.Single((await VerifyAsync(node)).Faults)));
        ObjectStoreException refusal = await Assert.ThrowsAsync<ObjectStoreException>(() => node.Node.Backup.ListAsync(null, default));
        Assert.True(IsAbout(key, refusal.Message), refusal.Message);

        _store.Delete([key], default);
        await VerifiedAsync(node);
        Assert.NotEmpty(await node.Node.Backup.ListAsync("orders", default));
    }

    private static bool IsAbout(string key, string message) =>
        message.Contains($"{key} is damaged", StringComparison.Ordinal) && message.Contains("out of the store", StringComparison.Ordinal);

    private List<string> KeysBelow(string prefix) => [.. _store.List(prefix, default).Select(found => found.Key)];

    /// <summary>Changes the object in place, so the node never sees it missing. Format 3 becomes 2, which has no checksum.</summary>
    private string Damage(string key)
    {
        byte[] content = _store.Objects[key];
        content[Array.IndexOf(content, (byte)'3')] ^= 1;
        return key;
    }
}
