using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeWaiting, which is Chronik's own: the scheduled records and dead letters that wait at a leader, and why.</summary>
internal sealed class DescribeWaitingHandler(GatewayServices services)
    : ApiHandler<DescribeWaitingRequest, DescribeWaitingResponse>(services, ApiKey.DescribeWaiting)
{
    private const int RecordsMax = 10_000;

    public override bool IsAdvertised => false;

    protected override void Authorize(DescribeWaitingRequest body, RequestAccess<DescribeWaitingResponse> access)
    {
        if (!access.Require(AclOperation.Read, AclResource.Topic(body.Topic))) return;
        access.Change(answer => answer.Backlogs.RemoveAll(one =>
            one.GroupId.Length > 0 && !access.Allows(AclOperation.Describe, AclResource.Group(one.GroupId), isAudited: false)));
    }

    protected override async ValueTask<DescribeWaitingResponse> HandleAsync(DescribeWaitingRequest body, Request request)
    {
        if (!Services.Node.Metadata.Topics.TryGetValue(body.Topic, out TopicImage? topic))
            return Failure(body, request, KafkaError.UnknownTopicOrPartition);
        DescribeWaitingResponse answer = new() { IsSchedule = ScheduleConfigs.TargetOf(topic.Configs) is not null };
        foreach (int number in body.Partitions.Distinct())
        {
            (Partition? partition, KafkaError error) = Services.Node.FindHere(body.Topic, number);
            if (partition is null) return Failure(body, request, error);
            if (await partition.DescribeSendersAsync(Math.Clamp(body.MaxRecords, 0, RecordsMax)).ConfigureAwait(false) is not { } movers)
                return Failure(body, request, KafkaError.NotLeaderOrFollower);
            answer.Backlogs.AddRange(movers.Select(mover => new DescribeWaitingResponse.Backlog
            {
                Partition = number,
                GroupId = mover.GroupId,
                Waiting = mover.Waiting,
                Problem = mover.Problem,
                Next = [.. mover.Next.Select(one => new DescribeWaitingResponse.DueRecord { DueMs = one.DueMs, Offset = one.Offset })],
            }));
        }

        return answer;
    }

    protected override DescribeWaitingResponse Failure(DescribeWaitingRequest body, Request request, KafkaError error) =>
        new() { ErrorCode = (short)error };
}
