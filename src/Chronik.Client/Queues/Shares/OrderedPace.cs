namespace Chronik.Client;

/// <summary>Keeps a reader's connection free for answers, in a group that keeps each key's order.</summary>
/// <remarks>
/// There, a key's next record waits for the answer to the last one, and no answer can be sent while a fetch waits at the leader. So while
/// young jobs run, the reader waits in the member instead. It fetches when it has an answer, and otherwise after a pause. An older job
/// hardly notices a waiting fetch, so the reader then waits at the leader again, which brings new records sooner.
/// </remarks>
/// <param name="pause">The time between two fetches that have neither answers nor records.</param>
/// <param name="youth">How long a job is young.</param>
internal sealed class OrderedPace(TimeSpan pause, TimeSpan youth)
{
    /// <summary>Not zero, because a leader may confirm an answer a moment before it offers the key's next record.</summary>
    public const int WaitMs = 1;

    private Deadline _youngUntil;
    private Deadline _pauseEnd;

    /// <summary>True if a job may end soon. A fetch then waits only for <see cref="WaitMs"/>.</summary>
    public bool ExpectsAnswer { get; private set; }

    /// <summary>How long the reader must still wait before it fetches; zero if it may.</summary>
    public TimeSpan PauseLeft => _pauseEnd.Left;

    /// <param name="awaitsAnswers">Whether the group keeps order, and the reader has jobs without an answer.</param>
    /// <param name="hasAnswers">Whether the reader is about to send answers, which may free records.</param>
    public void BeginRound(bool awaitsAnswers, bool hasAnswers)
    {
        ExpectsAnswer = awaitsAnswers && !_youngUntil.HasPassed;
        if (hasAnswers || !ExpectsAnswer) _pauseEnd = default;
    }

    /// <param name="hadAnswers">True if the fetch has carried answers. It may have ended before their commit freed any record.</param>
    public void OnFetched(bool hadAnswers, bool hasJobs)
    {
        if (hasJobs) _youngUntil = Deadline.In(youth);
        else if (ExpectsAnswer && !hadAnswers) _pauseEnd = Deadline.In(pause);
    }
}
