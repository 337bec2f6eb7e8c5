namespace Chronik.ObjectStore.Tests;

/// <summary>The promises of <see cref="IObjectStore"/>, which every kind of store must keep.</summary>
internal static class StoreDuties
{
    /// <summary>Needs an empty store, and disposes it.</summary>
    public static void Check(IObjectStore store)
    {
        using (store)
        {
            byte[] large = new byte[3 << 20];
            new Random(1).NextBytes(large);
            Assert.True(store.TryCreate("a/1", large, default));
            Assert.True(store.TryCreate("a/1", large, default));
            Assert.False(store.TryCreate("a/1", "other"u8.ToArray(), default));
            Assert.False(store.TryCreate("a/1", large.AsMemory(0, 2 << 20), default)); // It is refused while it is being sent.
            Assert.True(store.TryCreate("a/b/2", "two"u8.ToArray(), default));
            Assert.True(store.TryCreate("ab", Array.Empty<byte>(), default));
            Assert.Equal(large, store.Read("a/1", default));
            Assert.Equal([], store.Read("ab", default)!);
            CheckParts(store, "a/1", large);
            CheckParts(store, "ab", []);
            Assert.Null(store.ReadPart("c/d/e", 0, new byte[1], default));
            Assert.Null(store.Read("a/2", default));
            Assert.Null(store.Read("c/d/e", default));
            Assert.Equal(["a/1", "a/b/2"], store.List("a/", default).Select(found => found.Key));
            Assert.Equal(["a/1", "a/b/2", "ab"], store.List("a", default).Select(found => found.Key));
            Assert.Empty(store.List("c/", default));
            DateTimeOffset earliest = DateTimeOffset.UtcNow.AddHours(-1);
            Assert.All(store.List("a", default), found => Assert.True(found.Written > earliest));
            store.Delete(["a/1", "never"], default);
            Assert.Null(store.Read("a/1", default));
            CancellationToken cancelled = new(canceled: true);
            Assert.ThrowsAny<OperationCanceledException>(() => store.TryCreate("a/1", large, cancelled));
            Assert.ThrowsAny<OperationCanceledException>(() => store.Delete(["ab"], cancelled));
            Assert.Equal(["a/b/2", "ab"], store.List("a", default).Select(found => found.Key));
            Assert.True(store.Exists("ab", default));
            Assert.False(store.Exists("a/1", default));
            Assert.True(store.TryCreate("ab", Array.Empty<byte>(), default));
            Assert.False(store.TryCreate("a/b/2", "owt"u8.ToArray(), default));
            Assert.True(StoreProbe.Run(store, "a", default) is { HonoursConditionalWrites: true, DeletesSoftly: false });
            CheckMany(store);
        }
    }

    public static void CheckAllFail(IObjectStore store, string advice)
    {
        Action[] calls =
        [
            () => store.TryCreate("a", new byte[1], default),
            () => store.Read("a", default),
            () => store.ReadPart("a", 0, new byte[1], default),
            () => store.Exists("a", default),
            () => _ = store.List("a", default).ToList(),
            () => store.Delete(["a"], default),
        ];
        Assert.All(calls, call => Assert.Contains(advice, Assert.Throws<ObjectStoreException>(call).Message));
    }

    private static void CheckMany(IObjectStore store)
    {
        string[] keys = [.. Enumerable.Range(10, 20).Select(number => $"many/{number}")];
        Assert.DoesNotContain(false, ConcurrentRequests.Select(keys, 4, key => store.TryCreate(key, new byte[1], default)));
        store.Delete([], default);
        Assert.Equal(keys, store.List("many/", default).Select(found => found.Key));
        store.Delete(keys, default);
        Assert.Empty(store.List("many/", default));
    }

    private static void CheckParts(IObjectStore store, string key, byte[] content)
    {
        foreach (int position in (int[])[0, 1, content.Length / 2, Math.Max(0, content.Length - 1), content.Length, content.Length + 9])
        {
            foreach (int length in (int[])[0, 1, 100_000])
            {
                byte[] part = new byte[length];
                int? count = store.ReadPart(key, position, part, default);
                Assert.Equal(content.Skip(position).Take(length), part[..count!.Value]);
            }
        }
    }
}
