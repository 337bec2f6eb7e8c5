namespace Chronik.Broker.Fitness;

/// <summary>Measures for how long some work has made no progress, by looking at a counter. Pure, and not thread-safe.</summary>
/// <remarks>The watched threads need no clock this way, and the caller can leave out the time for which the whole process paused.</remarks>
internal struct ProgressWatch
{
    private long? _progress;

    public TimeSpan Wait { get; private set; }

    /// <param name="progress">A number that changes with each progress; null while there is no work.</param>
    /// <param name="elapsed">The time since the last look.</param>
    public void Look(long? progress, TimeSpan elapsed)
    {
        Wait = progress is not null && progress == _progress ? Wait + elapsed : TimeSpan.Zero;
        _progress = progress;
    }
}
