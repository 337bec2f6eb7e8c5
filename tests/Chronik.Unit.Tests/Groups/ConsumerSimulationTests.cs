using Chronik.Model;
using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;

namespace Chronik.Groups.Tests;

/// <summary>
/// Members of the consumer protocol join, leave, crash and miss answers, on a log that is slow, fails, and loses writes in restarts, while
/// topics change. Checked after every action: no two members read a partition, epochs are in order and never fall, and late commits do not
/// touch partitions of others. At times also: a repeated request changes nothing, and a restart restores the same group. In the end, the
/// members must have shared all partitions after a few heartbeats. In two of three histories, some members use the classic protocol, eager
/// or cooperative, so that the group changes its protocol again and again.
/// </summary>
public class ConsumerSimulationTests
{
    private const int Actions = 1_200;
    private const int Seeds = 150;

    [Fact]
    [Trait("Tier", "2")]
    public void Random_histories_keep_owners_epochs_and_offsets_correct()
    {
        int moves = 0;
        for (int seed = 1; seed <= Seeds; seed++) moves += Run(seed, GroupFault.None);
        Assert.True(moves > 20 * Seeds, $"only {moves} assignments"); // The faults must leave room for normal work.
    }

    [Theory]
    [InlineData("ForgetRevoked")]
    [InlineData("TrustSilence")]
    [InlineData("CommitWithOldEpochs")]
    [InlineData("KeepTargets")]
    [InlineData("ForgetOwners")]
    [Trait("Tier", "2")]
    public void A_planted_fault_is_found(string name)
    {
        GroupFault fault = Enum.Parse<GroupFault>(name);
        for (int seed = 1; seed <= Seeds; seed++)
        {
            try
            {
                Run(seed, fault);
            }
            catch (InvalidOperationException)
            {
                return;
            }
        }

        Assert.Fail($"{Seeds} histories did not show {fault}");
    }

    private static int Run(int seed, GroupFault fault)
    {
        SimulatedConsumers world = new(seed, fault);
        try
        {
            for (int i = 0; i < Actions; i++) world.Act();
            world.End();
        }
        catch (Exception exception)
        {
            throw new InvalidOperationException($"seed {seed}, action {world.ActionCount}: {exception.Message}", exception);
        }

        return world.Moves;
    }

    private sealed class SimulatedConsumers
    {
        private readonly Random _random;
        private readonly GroupRig _rig;
        private readonly List<Process> _processes = [];
        private readonly List<(string MemberId, int Epoch, string Partition)> _lateCommits = [];
        private readonly List<(int Token, string Topic, int Partition)> _commits = [];
        private readonly bool _isMixed;
        private readonly bool _isCooperative;
        private readonly bool _endsClassic;
        private bool _hasFailed;
        private int _partitions = 4;
        private bool _hasReturns = true;
        private int _nextId;
        private (int Group, int Assignment) _epochs;

        public SimulatedConsumers(int seed, GroupFault fault)
        {
            _random = new Random(seed);
            _isMixed = seed % 3 != 0;
            _isCooperative = seed % 3 == 2;
            _endsClassic = _isMixed && seed % 2 == 0;
            GroupLimits limits = new() { GroupSizeMax = _random.Next(4, 8), PlantedFault = fault };
            _rig = new GroupRig(limits) { HoldWrites = true };

            // The classic protocol does not promise one owner for partitions of cooperative static members that miss a rebalance.
            foreach (string? instance in (string?[])[null, null, null, null, _isCooperative ? null : "i1", _isCooperative ? null : "i2"])
            {
                Process process = new(instance, isLikeJava: _processes.Count % 2 == 0) { Client = null! };
                Start(process);
                _processes.Add(process);
            }
        }

        public int ActionCount { get; private set; }

        public int Moves { get; private set; }

        public void Act()
        {
            ActionCount++;
            switch (_random.Next(100))
            {
                case < 62: Live(_processes[_random.Next(_processes.Count)]); break;
                case < 74: _rig.Pass(_random.Next(1, _random.Next(20) == 0 ? 50_000 : 2_000)); break;
                case < 92: if (_rig.Held.Count > 0) _rig.CommitSome(_random.Next(1, _rig.Held.Count + 1)); break;
                case < 93: if (_rig.Held.Count > 0) Fail(); break;
                case < 94: if (_random.Next(3) == 0) Restart(); break;
                case < 95: if (_rig.Held.Count == 0) _rig.Compact(); break;
                case < 96: ChangeTopics(); break;
                case < 98: Repeat(_processes[_random.Next(_processes.Count)]); break;
                default: CommitLate(); break;
            }

            Check();
        }

        private void Fail()
        {
            _hasFailed = true;
            _rig.Fail(KafkaError.NotEnoughReplicas);
        }

        /// <summary>Without further faults, all members have their part after a few heartbeats.</summary>
        public void End()
        {
            _rig.Commit();
            _rig.HoldWrites = false;
            foreach (Process process in _processes)
            {
                process.GiveUp();
                if (!_endsClassic || process.Classic is not null) continue;
                _rig.Ask(process.Leave(forGood: true), ConsumerClient.Version);
                Start(process, isClassic: true);
            }

            // Classic members wait for lost ones, at most for their rebalance timeout.
            for (int round = 0; round < (_isMixed ? 200 : 60); round++)
            {
                _rig.Pass(2_000);
                if (round == 100) AddPartition();
                foreach (Process process in _processes)
                {
                    if (process.Classic is { } classic) classic.Turn();
                    else process.Hear(_rig.Get<ConsumerGroupHeartbeatResponse>(process.Next(), ConsumerClient.Version));
                }

                Check();
            }

            if (_endsClassic) Assert.Null(Describe());
            Assert.Equal("Stable", Describe()?.GroupState ?? _rig.StateOf());
            IEnumerable<string> owned = _processes.SelectMany(process => process.Owned);
            Assert.Equal(_rig.Topics.TopicNames.Sum(topic => _rig.Topics.FindTopic(topic)!.Value.PartitionCount), owned.Count());
            foreach ((int token, string topic, int partition) in _commits)
            {
                if (!_rig.IsAnswered(token) || _rig.Reply<OffsetCommitResponse>(token).Code() != KafkaError.None) continue;
                Assert.Equal(1, _rig.Fetch(topic: topic, partition: partition));
            }
        }

        private void Start(Process process) => Start(process, _isMixed && _random.Next(2) == 0);

        private void Start(Process process, bool isClassic)
        {
            process.Classic = isClassic
                ? new ClassicConsumer(_rig, process.Instance, _isCooperative) { Topics = ["orders", "returns"] }
                : null;
            process.Client = new ConsumerClient(_rig, $"m{++_nextId}", process.Instance) { Topics = ["orders", "returns"] };
            process.GiveUp();
        }

        private void Live(Process process, ClassicConsumer client)
        {
            if (client.Token is int token)
            {
                if (_rig.IsAnswered(token) && _random.Next(8) > 0)
                {
                    int before = client.Owned.Count;
                    client.Hear();
                    if (client.Owned.Count > before) Moves++;
                }
                else if (_random.Next(10) == 0) client.GiveUp();
                return;
            }

            switch (_random.Next(60))
            {
                case 0: Start(process); break;
                case 1: client.Forget(); break;
                case 2 when client.Id.Length > 0:
                    _rig.Send(LeaveOf((client.Id, process.Instance)));
                    Start(process);
                    break;
                case < 10 when client.Owned.Count > 0:
                    _lateCommits.Add((client.Id, client.Generation, client.Owned.First()));
                    break;
                default: client.Ask(); break;
            }
        }

        private void Live(Process process)
        {
            if (process.Classic is { } classic)
            {
                Live(process, classic);
                return;
            }

            if (process.Token is int token)
            {
                if (_rig.IsAnswered(token) && _random.Next(8) > 0)
                {
                    int before = process.Client.Owned.Count;
                    process.Hear(_rig.Reply<ConsumerGroupHeartbeatResponse>(token));
                    if (process.Client.Owned.Count > before) Moves++;
                }
                else if (_random.Next(10) == 0) process.GiveUp();
                return;
            }

            switch (_random.Next(60))
            {
                case 0: Start(process); break; // The process was killed, and starts again.
                case 1:
                    process.Client.Forget(); // The client has closed, and opens again with the same id.
                    process.GiveUp();
                    break;
                case 2:
                    _rig.Ask(process.Leave(_random.Next(2) == 0), ConsumerClient.Version);
                    Start(process);
                    break;
                case < 10 when process.Client.Owned.Count > 0:
                    _lateCommits.Add((process.Client.Id, process.Client.Epoch, process.Client.Owned.First()));
                    break;
                default: process.Token = _rig.Ask(process.Next(), ConsumerClient.Version); break;
            }
        }

        private void Restart()
        {
            string before = _rig.Held.Count == 0 ? Summary() : "";
            _rig.Restart(_random.Next(_rig.Held.Count + 1));
            foreach (Process process in _processes) process.GiveUp();

            // A change of the protocol that could not be written is lost.
            if (before.Length > 0 && !(_isMixed && _hasFailed)) Assert.Equal(before, Summary());
            if (_isMixed) _epochs = default;
        }

        private void ChangeTopics()
        {
            if (_random.Next(2) == 0) _hasReturns = !_hasReturns;
            else _partitions = Math.Min(_partitions + 1, 9);
            ShowTopics();
        }

        private void AddPartition()
        {
            _partitions++;
            ShowTopics();
        }

        private void ShowTopics()
        {
            (string, int)[] topics = _hasReturns ? [("orders", _partitions), ("returns", 2)] : [("orders", _partitions)];
            _rig.ChangeTopics(new Catalogue(topics));

            // Classic clients know topics by name. Nobody reads a deleted one.
            if (_hasReturns) return;
            foreach (Process process in _processes) process.Classic?.Owned.RemoveWhere(partition => partition.StartsWith("returns"));
        }

        /// <summary>The answer is lost, and the client repeats its request.</summary>
        private void Repeat(Process process)
        {
            if (process.Token is not null || process.Classic is not null) return;
            _rig.Commit();
            ConsumerGroupHeartbeatRequest request = process.Next();
            _rig.Ask(request, ConsumerClient.Version);
            _rig.Commit();
            string before = Summary();
            process.Token = _rig.Ask(request, ConsumerClient.Version);
            Assert.Empty(_rig.Held);
            Assert.Equal(before, Summary());
        }

        private void CommitLate()
        {
            if (_lateCommits.Count == 0) return;
            int at = _random.Next(_lateCommits.Count);
            (string memberId, int epoch, string partition) = _lateCommits[at];
            _lateCommits.RemoveAt(at);
            int number = int.Parse(partition[(partition.LastIndexOf('-') + 1)..]);
            string topic = partition[..partition.LastIndexOf('-')];
            ConsumerGroupDescribeResponse.DescribedGroup? group = Describe();
            int token = _rig.Ask(CommitOf(1, memberId, epoch, topic: topic, partition: number), 9);
            _commits.Add((token, topic, number));
            bool isRefused = _rig.IsAnswered(token);
            ConsumerGroupDescribeResponse.Member? member = group?.Members.Find(one => one.MemberId == memberId);
            if (isRefused || member is null || member.MemberEpoch == epoch) return;
            Assert.DoesNotContain(group!.Members, other => other != member && other.Assignment.TopicPartitions.Exists(
                one => one.TopicName == topic && one.Partitions.Contains(number)));
        }

        private void Check()
        {
            if (Describe() is not { } group)
            {
                if (_isMixed) CheckClassic();
                return;
            }

            Assert.True(group.AssignmentEpoch <= group.GroupEpoch, $"assignment {group.AssignmentEpoch} of group {group.GroupEpoch}");
            Assert.All(group.Members, member => Assert.True(member.MemberEpoch <= group.AssignmentEpoch));
            Assert.True(group.GroupEpoch >= _epochs.Group && group.AssignmentEpoch >= _epochs.Assignment, "an epoch has fallen");
            _epochs = (group.GroupEpoch, group.AssignmentEpoch);

            // A client that the group has given up may still read, until it hears that.
            Dictionary<string, int> members = group.Members.ToDictionary(member => member.MemberId, member => member.MemberEpoch);
            Dictionary<string, string> readers = [];
            foreach (Process process in _processes)
            {
                if (!members.TryGetValue(process.Id, out int epoch) || process.Classic?.IsOutdated(epoch) == true) continue;
                foreach (string partition in process.Owned)
                    Assert.True(readers.TryAdd(partition, process.Id), $"{partition} has {process.Id} and {readers[partition]}");
            }
        }

        /// <summary>In a classic group, a partition has one owner in each generation.</summary>
        private void CheckClassic()
        {
            _epochs = default;
            HashSet<string> members = [.. _rig.Describe().Members.Select(member => member.MemberId)];
            Dictionary<(int Generation, string Partition), string> readers = [];
            foreach (ClassicConsumer client in _processes.Select(process => process.Classic).OfType<ClassicConsumer>())
            {
                if (!members.Contains(client.Id)) continue;
                foreach (string partition in client.Owned)
                    Assert.True(readers.TryAdd((client.Generation, partition), client.Id), $"{partition} has two owners");
            }
        }

        private ConsumerGroupDescribeResponse.DescribedGroup? Describe()
        {
            ConsumerGroupDescribeRequest request = new() { GroupIds = [GroupRig.GroupName] };
            ConsumerGroupDescribeResponse.DescribedGroup group = _rig.Get<ConsumerGroupDescribeResponse>(request, 1).Groups[0];
            return group.ErrorCode == 0 ? group : null;
        }

        private string Summary() => Describe() is not { } group ? "" : $"{group.GroupEpoch} {group.AssignmentEpoch} "
            + string.Join("; ", group.Members.Select(member =>
                $"{member.MemberId} {member.MemberEpoch} {Text(member.Assignment)} -> {Text(member.TargetAssignment)}"));

        private static string Text(ConsumerGroupDescribeResponse.Assignment assignment) =>
            string.Join(", ", assignment.TopicPartitions.Select(topic => $"{topic.TopicId:N} {string.Join(" ", topic.Partitions)}"));
    }

    private sealed class Process(string? instance, bool isLikeJava)
    {
        private bool _mustSayAll;

        public string? Instance { get; } = instance;

        public required ConsumerClient Client { get; set; }

        /// <summary>Takes the place of <see cref="Client"/> while the process uses the classic protocol.</summary>
        public ClassicConsumer? Classic { get; set; }

        public string Id => Classic?.Id ?? Client.Id;

        public SortedSet<string> Owned => Classic?.Owned ?? Client.Owned;

        /// <summary>The request that waits for an answer.</summary>
        public int? Token { get; set; }

        public ConsumerGroupHeartbeatRequest Next() => Client.Epoch == 0 ? Client.Joining() : Client.Beating(_mustSayAll);

        /// <summary>Java sends everything again after a lost answer. After a timeout, librdkafka repeats only its last request.</summary>
        public void GiveUp()
        {
            Classic?.GiveUp();
            Token = null;
            _mustSayAll |= isLikeJava;
        }

        public void Hear(ConsumerGroupHeartbeatResponse answer)
        {
            Token = null;
            _mustSayAll = Client.Hear(answer) != KafkaError.None;
        }

        public ConsumerGroupHeartbeatRequest Leave(bool forGood) => new()
        {
            GroupId = GroupRig.GroupName,
            MemberId = Client.Id,
            InstanceId = Instance,
            MemberEpoch = forGood || Instance is null ? -1 : -2,
        };
    }
}
