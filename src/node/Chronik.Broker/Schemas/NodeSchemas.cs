using Chronik.Metadata;
using Chronik.Model;
using Chronik.Schemas;

namespace Chronik.Broker.Schemas;

/// <summary>The schema registry on one node. Its methods throw <see cref="RegistryException"/>. Thread-safe.</summary>
/// <remarks>
/// Changes use optimistic concurrency. Any node computes a change from its image of _schemas. The topic's leader appends the change's
/// records only if the log still ends where that image ends.
/// Otherwise the node reads the new records, and computes the change again. docs/decisions/registry.md says why.
/// </remarks>
/// <param name="createTopic">Creates _schemas. It ignores failures.</param>
/// <param name="memory">Bytes for schemas and settings. The cache of parsed schemas gets another 50% on top.</param>
internal sealed class NodeSchemas(SchemaFollower follower, SchemaLog log, Func<Task> createTopic, TimeProvider time, long memory)
{
    private const long HeapForEachJob = 384 << 20; // Checking the largest JSON value takes about a third of this.

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Backoff = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RecentAge = TimeSpan.FromSeconds(1);

    private readonly FairTurns _changing = new(turns: 1, forOneUser: 1);

    public SchemaCache Cache { get; } = new(SchemaParser.Parse, memory / 2);

    public SchemaMemory Memory { get; } = new(memory);

    public DirectWrites DirectWrites { get; } = new(follower, memory);

    /// <summary>Parsing and checking can be slow. They get half of the processors at most, so that Raft is not held up.</summary>
    public SchemaWork Work { get; } = new(ProcessorsForWork());

    /// <summary>The memory of the schemas and settings that this node has read.</summary>
    public long Bytes => follower.State?.Image.Bytes ?? 0;

    /// <summary>Answers from an image with every change that any node has answered before this call.</summary>
    public Task<T> ReadAsync<T>(Func<RegistryImage, T> read, CancellationToken stop) =>
        WithinTimeoutAsync(async attempts => read((await CurrentAsync(attempts)).Image), stop);

    /// <summary>As <see cref="ReadAsync"/>. But while _schemas has no leader, a read that succeeds in memory is answered.</summary>
    public Task<T> FindAsync<T>(Func<RegistryImage, T> find, CancellationToken stop) => WithinTimeoutAsync(async attempts =>
    {
        string? catchUpFailure = await follower.CatchUpAsync().WaitAsync(attempts.Stop);
        bool isCurrent = catchUpFailure is null;
        try
        {
            if (follower.State is { } known) return find(known.Image);
        }
        catch (RegistryException) when (!isCurrent)
        {
            // Only a current image can tell that something does not exist.
        }

        return find((await CurrentAsync(attempts)).Image);
    }, stop);

    /// <summary>An image that is at most a second old while _schemas has a leader. For callers that ask for each batch.</summary>
    public ValueTask<RegistryImage> RecentAsync(CancellationToken stop) =>
        follower.State is { } known && follower.Age < RecentAge ? new(known.Image) : new(FindAsync(image => image, stop));

    /// <summary>Answers when the change is committed.</summary>
    /// <param name="decide">Is called again if another change came first.</param>
    public Task<T> ChangeAsync<T>(string user, Func<RegistryImage, RegistryChange<T>> decide, CancellationToken stop) =>
        WithinTimeoutAsync(async attempts =>
        {
            await _changing.EnterAsync(user, attempts.Stop);
            try
            {
                while (true)
                {
                    RegistryState state = await CurrentAsync(attempts);
                    RegistryChange<T> change = decide(state.Image);
                    if (change.Records.Count == 0) return change.Answer;
                    if (await TryWriteAsync(state, change.Records, attempts)) return change.Answer;
                }
            }
            finally
            {
                _changing.Leave(user);
            }
        }, stop);

    private static int ProcessorsForWork()
    {
        long jobsThatFit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / HeapForEachJob;
        return (int)Math.Max(1, Math.Min(Environment.ProcessorCount / 2, jobsThatFit));
    }

    /// <summary>False if the records are certainly not written, and never will be.</summary>
    private async Task<bool> TryWriteAsync(RegistryState state, IReadOnlyList<SchemaRecord> records, Attempts attempts)
    {
        if (state.Topic is not { } topic)
        {
            await createTopic().WaitAsync(attempts.Stop);
            await attempts.PauseAsync("it cannot be created. It needs as many live nodes as __consumer_offsets");
            return false;
        }

        if (SchemasTopic.WhyNotSafe(topic.Partitions.Length, topic.Configs) is { } flaw)
            throw new RegistryException(RegistryErrors.StoreError, flaw);
        AppendSchemas append = new(topic.Id.Value, state.End, records);
        bool mayBeWritten = false;
        while (true)
        {
            SchemasAppended result = await log.AppendAsync(append).WaitAsync(attempts.Stop);
            if (result.Error == KafkaError.None) return true;
            if (result.Error == KafkaError.InvalidConfig) throw new RegistryException(RegistryErrors.StoreError, result.Message!);
            if (result.Error == KafkaError.MessageTooLarge)
                throw new RegistryException(RegistryErrors.SchemaTooLarge, $"The topic {topic.Name} refuses: {result.Message}.");

            // An answer may be lost although the records are committed. So read which records are at the offset.
            // Only OffsetOutOfRange, which says that the log ends elsewhere, proves that this attempt has written nothing.
            mayBeWritten |= result.Error != KafkaError.OffsetOutOfRange;
            ReadSchemas read = new(append.Topic, append.Offset);
            SchemaPage page = await log.ReadAsync(read).WaitAsync(attempts.Stop);
            if (page.End > append.Offset) return mayBeWritten && WasWritten(append, page);
            await attempts.PauseAsync(result.Message ?? $"{result.Error}");
        }
    }

    private static bool WasWritten(AppendSchemas append, SchemaPage page)
    {
        if (append.IsIn(page)) return true;
        bool hasEveryOffset = page.Records.Count == page.Next - append.Offset;
        if (hasEveryOffset) return false;

        // Compaction may have removed the records after a later change. Writing them again would undo that change.
        throw new RegistryException(
            RegistryErrors.Timeout, $"An answer of the topic {TopicNames.Schemas} was lost, so the change may or may not have been made.");
    }

    private async Task<RegistryState> CurrentAsync(Attempts attempts)
    {
        while (await follower.CatchUpAsync().WaitAsync(attempts.Stop) is { } failure)
            await attempts.PauseAsync(failure);
        return follower.State!;
    }

    private async Task<T> WithinTimeoutAsync<T>(Func<Attempts, Task<T>> work, CancellationToken stop)
    {
        using CancellationTokenSource limit = new(Timeout, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
        Attempts attempts = new(time, either.Token);
        try
        {
            return await work(attempts);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw new RegistryException(
                RegistryErrors.Timeout, $"The topic {TopicNames.Schemas} gave no answer in {Timeout.TotalSeconds} s: {attempts.Cause}.");
        }
    }

    /// <summary>The time limit of one request, and why its last attempt has failed.</summary>
    private sealed class Attempts(TimeProvider time, CancellationToken stop)
    {
        public CancellationToken Stop => stop;

        public string Cause { get; private set; } = "it is still being read, or earlier changes wait for it";

        public Task PauseAsync(string cause)
        {
            Cause = cause;
            return Task.Delay(Backoff, time, stop);
        }
    }
}
