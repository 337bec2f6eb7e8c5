using System.Diagnostics;
using Akka.Actor;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>The jobs (records of a share group) that an application's actor has received, and not yet answered.</summary>
internal sealed class UnansweredJobs(JobQueue queue) : INoSerializationVerificationNeeded
{
    private readonly Dictionary<(int Partition, long Offset), (Job Job, Activity? Span)> _jobs = [];

    public bool IsEmpty => _jobs.Count == 0;

    public void Add(Job job, Activity? span)
    {
        (int, long) position = (job.Record.Partition, job.Record.Offset);
        End(position, JobAnswer.Release, SpanError.NotAcknowledged); // Ends an earlier job for the same record, if there is one.
        _jobs[position] = (job, span);
    }

    /// <summary>Returns false if the message is no answer to one of these jobs.</summary>
    public bool TryApplyAnswer(object message) => message switch
    {
        Ack ack => End((ack.Partition, ack.Offset), JobAnswer.Accept, error: null),
        RetryRecord retry => End((retry.Partition, retry.Offset), JobAnswer.Release, SpanError.Retried),
        RejectRecord reject => End((reject.Partition, reject.Offset), JobAnswer.Reject, SpanError.Rejected),
        _ => false,
    };

    public void Release(Func<Job, bool> matches, Exception? cause = null)
    {
        foreach ((int, long) position in _jobs.Where(entry => matches(entry.Value.Job)).Select(entry => entry.Key).ToList())
            End(position, JobAnswer.Release, SpanError.NotAcknowledged, cause);
    }

    /// <summary>Gives all jobs back as not at fault, so that they lose no attempt.</summary>
    public void ReturnAll()
    {
        foreach ((int, long) position in _jobs.Keys.ToList()) End(position, JobAnswer.Return, SpanError.NotAcknowledged);
    }

    private bool End((int, long) position, JobAnswer answer, SpanError? error, Exception? cause = null)
    {
        if (!_jobs.Remove(position, out (Job Job, Activity? Span) ended)) return false;
        Traces.EndSpan(ended.Span, error);
        queue.FinishJob(ended.Job, answer, cause);
        return true;
    }
}
