using Chronik.ObjectStore.Testing;

namespace Chronik.ObjectStore.Tests;

public sealed class PatientStoreTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(200);

    [Fact]
    public void A_request_is_repeated_while_the_store_is_busy_but_not_for_ever()
    {
        using MemoryStore memory = new();
        using PatientStore store = new(memory, TimeSpan.FromSeconds(5));
        memory.NextFault = () => memory.Calls <= 2 ? StoreFault.Throttled : StoreFault.None;
        Assert.True(store.TryCreate("key", "value"u8.ToArray(), default));

        memory.NextFault = () => StoreFault.Throttled;
        using PatientStore impatient = new(memory, Patience);
        Assert.True(Assert.Throws<ObjectStoreException>(() => impatient.Read("key", default)).IsTransient);
    }

    [Fact]
    public void A_listing_that_is_refused_in_the_middle_has_each_object_once()
    {
        using RefusedOnce refusing = new(["c", "a", "d", "b"], after: 2);
        using PatientStore store = new(refusing, Patience);
        Assert.Equal(["c", "a", "d", "b"], store.Scan("", default).Select(found => found.Key));
    }

    [Fact]
    public void An_object_that_cannot_be_deleted_keeps_no_other()
    {
        List<string> deleted = [];
        Assert.Throws<ObjectStoreException>(() => DeletionFailures.DeleteEach<string>(["a", "locked", "b"], Delete));
        Assert.Equal(["a", "b"], deleted);

        void Delete(string key) => deleted.Add(key == "locked" ? throw new ObjectStoreException(key) : key);
    }

    private sealed class RefusedOnce(string[] keys, int after) : IScannedStore
    {
        private bool _hasRefused;

        public string Name => "refusing";

        public IEnumerable<StoredObject> ScanPages(string prefix, CancellationToken cancellation)
        {
            foreach ((int index, string key) in keys.Index())
            {
                if (index == after && !Interlocked.Exchange(ref _hasRefused, true))
                    throw new ObjectStoreException("busy") { IsBusy = true };
                yield return new StoredObject(key, default);
            }
        }

        public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) => this.ListInOrder(prefix, cancellation);

        public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public byte[]? Read(string key, CancellationToken cancellation) => throw new NotSupportedException();

        public bool Exists(string key, CancellationToken cancellation) => throw new NotSupportedException();

        public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
