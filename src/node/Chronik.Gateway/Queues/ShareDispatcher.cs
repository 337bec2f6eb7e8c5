using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Queues;

/// <summary>
/// Hands the offers of this node's leaders to the fetches of one share group, each to the fetch that has waited longest. One reader for
/// each partition stays with the leader between fetches. So an idle fetch sends the replicas nothing, and a new record wakes one fetch.
/// </summary>
/// <remarks>
/// Thread-safe. Messages to the replicas leave under the lock, which keeps their order. An offer that no fetch wants is given back: the
/// leader would not say when it is out of date.
/// </remarks>
internal sealed class ShareDispatcher(string groupId, MemoryAccount memory, TimeProvider time)
{
    /// <summary>A leader that has held records back, as on a full disk, may offer them only when it is asked again.</summary>
    private static readonly TimeSpan AnswerLifetime = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<Partition, ShareReader> _readers = [];
    private readonly LinkedList<WaitingFetch> _waiting = [];
    private ShareTerms _terms = ShareTerms.Default;

    public string GroupId => groupId;

    /// <summary>The running fetches. For <see cref="ShareDispatchers"/>, under its lock.</summary>
    public int Fetches { get; set; }

    public int WaitingFetches
    {
        get
        {
            lock (_lock) return _waiting.Count;
        }
    }

    public bool HasReaders
    {
        get
        {
            lock (_lock) return _readers.Count > 0;
        }
    }

    /// <summary>Takes the group's present settings, which the leaders learn only from their readers.</summary>
    public void Configure(ShareTerms terms)
    {
        lock (_lock)
        {
            if (terms == _terms) return;
            _terms = terms;
            foreach (ShareReader reader in _readers.Values)
                if (reader.State is ReaderState.Asking or ReaderState.Empty) Ask(reader);
        }
    }

    /// <summary>Makes sure that the leader's next answer follows all that was sent to it so far.</summary>
    public void Refresh(Partition partition)
    {
        lock (_lock)
        {
            if (_readers.GetValueOrDefault(partition) is { State: ReaderState.Empty } reader) Ask(reader);
        }
    }

    /// <summary>Asks the leader for one fetch, which then gets its first answer.</summary>
    /// <param name="now">The timestamp of the fetch.</param>
    /// <returns>False if the partition has no free record, or if it is the turn of other fetches.</returns>
    public bool TryAsk(Partition partition, WaitingFetch fetch, long now)
    {
        PartitionView view = partition.PublishedView;
        if (view.Shares.Find(groupId)?.CountOpen(view.LogStartOffset, view.HighWatermark) == 0) return false;
        lock (_lock)
        {
            ShareReader reader = ReaderOf(partition);
            if (reader.State == ReaderState.Empty && time.GetElapsedTime(reader.AskedAt, now) > AnswerLifetime) Ask(reader);
            if (reader.State != ReaderState.Idle) return false;
            reader.Asker = fetch;
            Ask(reader);
            return true;
        }
    }

    /// <summary>Lets a fetch wait for the first offer of any partition. Call <see cref="Remove"/> afterwards.</summary>
    /// <param name="partitions">All of the fetch's session.</param>
    /// <param name="wantsNewRecords">False ends the wait as soon as each leader has said that it has no free record.</param>
    public void Add(WaitingFetch fetch, List<Partition> partitions, bool wantsNewRecords)
    {
        lock (_lock)
        {
            fetch.Place = _waiting.AddLast(fetch);
            fetch.Undecided = wantsNewRecords ? null : [];
            foreach (Partition partition in partitions)
            {
                ShareReader reader = ReaderOf(partition);

                // A producer may hear of its record's commit before the leader offers the record.
                bool mayMissRecords = !wantsNewRecords && reader.AskedEnd != partition.PublishedView.HighWatermark;
                if (reader.State == ReaderState.Idle || (reader.State == ReaderState.Empty && mayMissRecords)) Ask(reader);
                if (reader.State != ReaderState.Empty) fetch.Undecided?.Add(reader);
            }

            if (fetch.Undecided is { Count: 0 }) fetch.End();
        }
    }

    public void Remove(WaitingFetch fetch)
    {
        lock (_lock) _waiting.Remove(fetch.Place!);
    }

    /// <summary>Uses an offer: the leader locks records for the member.</summary>
    /// <returns>The acquired records; null if another node may lead the partition.</returns>
    public Task<IReadOnlyList<ShareRange>?> AcquireAsync(
        ShareReader reader, ShareMember member, PendingResponse response, IReadOnlyList<FoundBatch> found, int maxRecords, bool isExact)
    {
        TaskCompletionSource<IReadOnlyList<ShareRange>?> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            reader.Acquire(member, response, found, maxRecords, isExact, result.SetResult);
            if (IsWanted(reader)) Ask(reader);
        }

        return result.Task;
    }

    /// <summary>Leaves an offer to the next fetch.</summary>
    public void Decline(ShareReader reader)
    {
        lock (_lock)
        {
            reader.Withdraw();
            if (IsWanted(reader)) Ask(reader);
        }
    }

    /// <summary>Runs on the replica's thread (<see cref="IShareReader"/>).</summary>
    public void OnAnswer(ShareReader reader, IShareReader question, KafkaError error, KafkaOffset? from, WantedRecords? wanted = null)
    {
        lock (_lock)
        {
            if (!reader.Awaits(question)) return;
            WaitingFetch? asker = reader.Asker;
            reader.Asker = null;
            if (error != KafkaError.None) OnRefusal(new ShareOffer(reader, error, KafkaOffset.Unknown), asker);
            else if (from is { } first) OnOffer(new ShareOffer(reader, error, first) { Wanted = wanted }, asker);
            else OnEmpty(reader, asker);
        }
    }

    /// <summary>Drops the batches and the readers that no fetch has used since the last call.</summary>
    public void Sweep()
    {
        lock (_lock)
        {
            foreach (ShareReader reader in _readers.Values)
            {
                bool isNeedless = !reader.IsUsed
                    && (reader.State == ReaderState.Idle || (reader.State == ReaderState.Empty && !IsWanted(reader)));
                reader.IsUsed = false;
                if (isNeedless) Drop(reader);
                else reader.Batches.DropIdle();
            }
        }
    }

    private void OnOffer(ShareOffer offer, WaitingFetch? asker)
    {
        offer.Reader.State = ReaderState.Claimed;
        if (asker is not null && asker.TryGive(offer)) return;
        foreach (WaitingFetch fetch in _waiting)
            if (fetch.Wants(offer.Reader) && fetch.TryGive(offer)) return;
        offer.Reader.Withdraw();
    }

    private void OnEmpty(ShareReader reader, WaitingFetch? asker)
    {
        reader.State = ReaderState.Empty;
        asker?.End();
        foreach (WaitingFetch fetch in _waiting)
            if (fetch.Undecided is { } undecided && undecided.Remove(reader) && undecided.Count == 0) fetch.End();
    }

    private void OnRefusal(ShareOffer refusal, WaitingFetch? asker)
    {
        refusal.Reader.Forget();
        Drop(refusal.Reader);
        asker?.TryGive(refusal);
        foreach (WaitingFetch fetch in _waiting)
            if (fetch.Wants(refusal.Reader)) fetch.TryGive(refusal);
    }

    private void Ask(ShareReader reader) => reader.Ask(_terms, time.GetTimestamp());

    private bool IsWanted(ShareReader reader) => _waiting.Any(fetch => fetch.Wants(reader));

    private ShareReader ReaderOf(Partition partition)
    {
        if (!_readers.TryGetValue(partition, out ShareReader? reader))
        {
            reader = new ShareReader(this, partition, new BatchCache(partition, memory));
            _readers.Add(partition, reader);
        }

        reader.IsUsed = true;
        return reader;
    }

    private void Drop(ShareReader reader)
    {
        reader.Withdraw();
        reader.Batches.Clear();
        _readers.Remove(reader.Partition);
    }
}
