service: shop
provider:
  name: aws
  runtime: nodejs26.x
  environment:
    INVOICES: ${self:custom.invoices}
  iam:
    role:
      statements:
        - Effect: Allow
          Action: dynamodb:PutItem
          Resource: !GetAtt Invoices.Arn
custom:
  invoices: invoices-${sls:stage}
functions:
  bill:
    handler: bill.handler
    events:
      - stream:
          type: dynamodb
          arn: !GetAtt Orders.StreamArn
          maximumRetryAttempts: 3
          filterPatterns:
            - eventName: [INSERT]
resources:
  Resources:
    Orders:
      Type: AWS::DynamoDB::Table
      Properties:
        TableName: orders-${sls:stage}
        BillingMode: PAY_PER_REQUEST
        KeySchema:
          - {AttributeName: id, KeyType: HASH}
        AttributeDefinitions:
          - {AttributeName: id, AttributeType: S}
        StreamSpecification:
          StreamViewType: NEW_IMAGE
    Invoices:
      Type: AWS::DynamoDB::Table
      Properties:
        TableName: ${self:custom.invoices}
        BillingMode: PAY_PER_REQUEST
        KeySchema:
          - {AttributeName: id, KeyType: HASH}
        AttributeDefinitions:
          - {AttributeName: id, AttributeType: S}
