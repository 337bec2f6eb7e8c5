using System.Collections.Immutable;

namespace Chronik.Groups;

/// <summary>A member as the assignor sees it.</summary>
/// <param name="PreviousTarget">Its last target.</param>
internal readonly record struct StreamsWorker(string ProcessId, TaskSets PreviousTarget);

/// <summary>
/// Gives each task to the member that had it, as long as no member gets more than its quota; then to a member that had it as a standby; and
/// else to the process with the least work for each of its members.
/// </summary>
/// <remarks>
/// A worker is a member, named by its index. A standby is a task that keeps a replica of an active task's state in another process. The
/// quota is the number of tasks per worker, rounded up.
/// </remarks>
internal sealed class StickyTaskAssignor
{
    private readonly IReadOnlyList<StreamsWorker> _workers;
    private readonly ImmutableSortedSet<StreamsTask>.Builder[] _active;
    private readonly ImmutableSortedSet<StreamsTask>.Builder[] _standby;
    private readonly StreamsProcess[] _processOf; // By worker.
    private readonly SortedSet<StreamsProcess> _leastLoadedFirst;
    private readonly Dictionary<StreamsTask, int> _lastOwner = [];
    private readonly Dictionary<StreamsTask, List<int>> _lastStandbys = [];

    private StickyTaskAssignor(IReadOnlyList<StreamsWorker> workers)
    {
        _workers = workers;
        _active = [.. workers.Select(_ => ImmutableSortedSet.CreateBuilder<StreamsTask>())];
        _standby = [.. workers.Select(_ => ImmutableSortedSet.CreateBuilder<StreamsTask>())];
        Dictionary<string, StreamsProcess> processes = [];
        _processOf = new StreamsProcess[workers.Count];
        for (int i = 0; i < workers.Count; i++)
        {
            if (!processes.TryGetValue(workers[i].ProcessId, out StreamsProcess? process))
            {
                process = new StreamsProcess(processes.Count);
                processes.Add(workers[i].ProcessId, process);
            }

            process.Workers.Add(i);
            _processOf[i] = process;
            foreach (StreamsTask task in workers[i].PreviousTarget.Active) _lastOwner[task] = i;
            foreach (StreamsTask task in workers[i].PreviousTarget.Standby)
            {
                if (!_lastStandbys.TryGetValue(task, out List<int>? standbys))
                {
                    standbys = [];
                    _lastStandbys.Add(task, standbys);
                }

                standbys.Add(i);
            }
        }

        _leastLoadedFirst = [.. processes.Values];
    }

    /// <param name="standbys">How many further processes keep the state of each task.</param>
    /// <returns>The tasks of each worker.</returns>
    public static TaskSets[] Assign(IReadOnlyList<StreamsWorker> workers, IReadOnlyList<PlannedSubtopology> subtopologies, int standbys)
    {
        if (workers.Count == 0) return [];
        StickyTaskAssignor assignor = new(workers);
        assignor.AssignActive([.. subtopologies.SelectMany(TasksOf)]);
        StreamsTask[] withState = [.. subtopologies.Where(part => part.HasState).SelectMany(TasksOf)];
        for (int i = 0; i < standbys; i++) assignor.AssignStandbys(withState);
        return [.. workers.Select((_, i) => new TaskSets(assignor._active[i].ToImmutable(), assignor._standby[i].ToImmutable()))];
    }

    private static IEnumerable<StreamsTask> TasksOf(PlannedSubtopology part) =>
        Enumerable.Range(0, part.TaskCount).Select(partition => new StreamsTask(part.Id, partition));

    private void AssignActive(StreamsTask[] tasks)
    {
        int quota = QuotaPerWorker(tasks.Length);
        List<StreamsTask> free = [];
        foreach (StreamsTask task in tasks)
        {
            if (_lastOwner.TryGetValue(task, out int owner) && _active[owner].Count < quota) Give(_active, owner, task);
            else free.Add(task);
        }

        foreach (StreamsTask task in free)
        {
            List<int> standbys = _lastStandbys.GetValueOrDefault(task, []);
            int? chosen = LeastLoadedWorker(standbys.Where(worker => _active[worker].Count < quota));
            chosen ??= LeastLoadedWorker(_leastLoadedFirst.Min!.Workers);
            Give(_active, chosen!.Value, task);
        }
    }

    /// <summary>Adds one standby for each task, in a process that does not have the task yet. Prefers its previous holders.</summary>
    private void AssignStandbys(StreamsTask[] tasks)
    {
        int assignedCount = _active.Sum(set => set.Count) + _standby.Sum(set => set.Count);
        int quota = QuotaPerWorker(assignedCount + tasks.Length);
        foreach (StreamsTask task in tasks)
        {
            List<int> previousHolders = [.. _lastStandbys.GetValueOrDefault(task, [])];
            if (_lastOwner.TryGetValue(task, out int owner)) previousHolders.Insert(0, owner);
            int index = previousHolders.FindIndex(worker => !_processOf[worker].Tasks.Contains(task) && CountOf(worker) < quota);
            if (index >= 0) Give(_standby, previousHolders[index], task);
            else if (_leastLoadedFirst.FirstOrDefault(process => !process.Tasks.Contains(task)) is { } process)
                Give(_standby, LeastLoadedWorker(process.Workers)!.Value, task);
        }
    }

    private int QuotaPerWorker(int tasks) => (tasks + _workers.Count - 1) / _workers.Count;

    private int CountOf(int worker) => _active[worker].Count + _standby[worker].Count;

    private void Give(ImmutableSortedSet<StreamsTask>.Builder[] role, int worker, StreamsTask task)
    {
        role[worker].Add(task);
        _leastLoadedFirst.Remove(_processOf[worker]);
        _processOf[worker].Tasks.Add(task);
        _leastLoadedFirst.Add(_processOf[worker]);
    }

    private int? LeastLoadedWorker(IEnumerable<int> workers)
    {
        int? least = null;
        foreach (int worker in workers)
            if (least is null || CountOf(worker) < CountOf(least.Value)) least = worker;
        return least;
    }

    private sealed class StreamsProcess(int number) : IComparable<StreamsProcess>
    {
        public int Number => number;

        public List<int> Workers { get; } = [];

        public HashSet<StreamsTask> Tasks { get; } = [];

        /// <summary>Fewer tasks per worker first. The fractions are cross-multiplied to avoid rounding.</summary>
        public int CompareTo(StreamsProcess? other) =>
            ((long)Tasks.Count * other!.Workers.Count, Number).CompareTo(((long)other.Tasks.Count * Workers.Count, other.Number));
    }
}
