namespace Chronik.Groups.Tests;

public sealed class StickyTaskAssignorTests
{
    private static readonly PlannedSubtopology[] Stateful = [new("0", 6, true)];

    [Fact]
    public void Each_task_has_one_owner_and_its_copies_are_in_other_processes()
    {
        Random random = new(1);
        for (int round = 0; round < 300; round++)
        {
            StreamsWorker[] workers =
                [.. Enumerable.Range(0, random.Next(1, 9)).Select(_ => new StreamsWorker($"p{random.Next(4)}", TaskSets.None))];
            PlannedSubtopology[] parts = [new("0", random.Next(1, 20), true), new("1", random.Next(1, 20), false)];
            int standbys = random.Next(3);
            TaskSets[] first = StickyTaskAssignor.Assign(workers, parts, standbys);
            Check(workers, parts, standbys, first);

            // A worker leaves or joins.
            List<StreamsWorker> next = [.. workers.Select((worker, i) => worker with { PreviousTarget = first[i] })];
            if (random.Next(2) == 0 && next.Count > 1) next.RemoveAt(random.Next(next.Count));
            else next.Add(new StreamsWorker("new", TaskSets.None));
            Check(next, parts, standbys, StickyTaskAssignor.Assign(next, parts, standbys));
        }
    }

    [Fact]
    public void Nothing_moves_without_need()
    {
        StreamsWorker[] workers = [new("a", TaskSets.None), new("b", TaskSets.None), new("c", TaskSets.None)];
        TaskSets[] first = StickyTaskAssignor.Assign(workers, Stateful, standbys: 1);
        TaskSets[] again =
            StickyTaskAssignor.Assign([.. workers.Select((worker, i) => worker with { PreviousTarget = first[i] })], Stateful, 1);
        Assert.Equal(first, again);
        Assert.All(first, tasks => Assert.Equal((2, 2), (tasks.Active.Count, tasks.Standby.Count)));
    }

    [Fact]
    public void The_tasks_of_a_lost_member_go_to_those_that_have_their_state()
    {
        StreamsWorker[] workers = [new("a", TaskSets.None), new("b", TaskSets.None), new("c", TaskSets.None)];
        TaskSets[] first = StickyTaskAssignor.Assign(workers, Stateful, standbys: 2);
        TaskSets[] after = StickyTaskAssignor.Assign([new("b", first[1]), new("c", first[2])], Stateful, 2);
        for (int i = 0; i < after.Length; i++)
        {
            Assert.True(after[i].Active.IsSupersetOf(first[i + 1].Active));
            Assert.True(after[i].Active.Except(first[i + 1].Active).IsSubsetOf(first[i + 1].Standby));
        }
    }

    private static void Check(
        IReadOnlyList<StreamsWorker> workers, IReadOnlyList<PlannedSubtopology> parts, int standbys, IReadOnlyList<TaskSets> tasks)
    {
        int all = parts.Sum(part => part.TaskCount);
        Assert.Equal(all, tasks.SelectMany(one => one.Active).Distinct().Count());
        Assert.Equal(all, tasks.Sum(one => one.Active.Count));
        string[] processes = [.. workers.Select(worker => worker.ProcessId).Distinct()];
        Assert.Equal(parts[0].TaskCount * Math.Min(standbys, processes.Length - 1), tasks.Sum(one => one.Standby.Count));
        foreach (string process in processes)
        {
            StreamsTask[] there = [.. tasks.Where((_, i) => workers[i].ProcessId == process).SelectMany(one => one.All)];
            Assert.Equal(there.Length, there.Distinct().Count());
        }
    }
}
