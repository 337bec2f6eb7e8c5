using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Partitions;

/// <summary>The metadata as far as they are committed and applied on this node. Thread-safe.</summary>
internal sealed class PublishedMetadata
{
    private readonly Lock _lock = new();
    private readonly List<(KafkaOffset End, TaskCompletionSource Reached)> _waiting = [];
    private volatile MetadataImage _image = MetadataImage.Empty;
    private volatile bool _isLoaded;
    private KafkaOffset _end;
    private (MetadataImage Image, KafkaOffset End) _read = (MetadataImage.Empty, KafkaOffset.Zero);

    /// <summary>Raised after each change, in order, on the thread that makes it.</summary>
    public event Action<MetadataImage>? Changed;

    public MetadataImage Image => _image;

    /// <summary>
    /// True once <see cref="Image"/> has all that was committed before this process started. Until then it is empty, or may be old.
    /// </summary>
    public bool IsLoaded => _isLoaded;

    /// <summary>The latest image and the end of the log that it was built from.</summary>
    public (MetadataImage Image, KafkaOffset End) Latest
    {
        get
        {
            lock (_lock) return (_image, _end);
        }
    }

    /// <summary>
    /// The latest image that was read from the log, and the end of that log. During the node's start it is older than clients may see, but
    /// it names the other brokers.
    /// </summary>
    public (MetadataImage Image, KafkaOffset End) LastRead
    {
        get
        {
            lock (_lock) return _read;
        }

        set
        {
            lock (_lock) _read = value;
        }
    }

    public void Set(MetadataImage image, KafkaOffset end, bool isLoaded = true)
    {
        List<TaskCompletionSource> reached = [];
        lock (_lock)
        {
            _image = image;
            _end = end;
            _isLoaded = isLoaded;
            for (int i = _waiting.Count - 1; i >= 0; i--)
            {
                if (_waiting[i].End > end) continue;
                reached.Add(_waiting[i].Reached);
                _waiting.RemoveAt(i);
            }
        }

        foreach (TaskCompletionSource waiter in reached) waiter.SetResult();
        Changed?.Invoke(image);
    }

    /// <summary>
    /// Completes when the image contains everything before <paramref name="end"/>; fails after <paramref name="timeout"/>.
    /// </summary>
    public Task WaitForAsync(KafkaOffset end, TimeSpan timeout)
    {
        lock (_lock)
        {
            if (_end >= end) return Task.CompletedTask;
            TaskCompletionSource reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Add((end, reached));
            return reached.Task.WaitAsync(timeout);
        }
    }
}
