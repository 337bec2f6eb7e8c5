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
        access.AmendAnswer(answer => answer.Backlogs.RemoveAll(backlog =>
            backlog.GroupId.Length > 0 && !access.Allows(AclOperation.Describe, AclResource.Group(backlog.GroupId), isAudited: false)));
    }

    protected override async ValueTask<DescribeWaitingResponse> HandleAsync(DescribeWaitingRequest body, Request request)
    {
        if (!Services.Node.Metadata.Topics.TryGetValue(body.Topic, out TopicImage? topic))
            return Failure(body, request, KafkaError.UnknownTopicOrPartition);
        DescribeWaitingResponse answer = new() { IsSchedule = ScheduleConfigs.TargetOf(topic.Configs) is not null };
        LongAnswer size = new(request);
        foreach (int number in body.Partitions.Distinct())
        {
            (Partition? partition, KafkaError error) = Services.Node.FindLocalPartition(body.Topic, number);
            if (partition is null) return Failure(body, request, error);
            int maxRecords = Math.Clamp(body.MaxRecords, 0, RecordsMax);
            if (await partition.DescribeSendersAsync(maxRecords).ConfigureAwait(false) is not { } senders)
                return Failure(body, request, KafkaError.NotLeaderOrFollower);
            int counted = answer.Backlogs.Count;
            answer.Backlogs.AddRange(senders.Select(sender => new DescribeWaitingResponse.Backlog
            {
                Partition = number,
                GroupId = sender.GroupId,
                Waiting = sender.Waiting,
                Problem = sender.Problem,
                Next = [.. sender.Next.Select(due => new DescribeWaitingResponse.DueRecord { DueMs = due.DueMs, Offset = due.Offset })],
            }));
            for (; counted < answer.Backlogs.Count; counted++) await size.CountAsync(answer.Backlogs[counted].Write).ConfigureAwait(false);
        }

        return answer;
    }

    protected override DescribeWaitingResponse Failure(DescribeWaitingRequest body, Request request, KafkaError error) =>
        new() { ErrorCode = (short)error };
}
