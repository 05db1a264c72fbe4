AWSTemplateFormatVersion: '2010-09-09'
Transform: AWS::Serverless-2016-10-31
Globals:
  Function:
    Runtime: nodejs26.x
    Timeout: 10
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: orders
      BillingMode: PAY_PER_REQUEST
      KeySchema:
        - {AttributeName: id, KeyType: HASH}
      AttributeDefinitions:
        - {AttributeName: id, AttributeType: S}
      StreamSpecification:
        StreamViewType: NEW_IMAGE
  Invoices:
    Type: AWS::Serverless::SimpleTable
    Properties:
      TableName: invoices
  Bill:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: .
      Handler: bill.handler
      Environment:
        Variables:
          INVOICES: !Ref Invoices
      Policies:
        - DynamoDBWritePolicy: {TableName: !Ref Invoices}
      Events:
        NewOrders:
          Type: DynamoDB
          Properties:
            Stream: !GetAtt Orders.StreamArn
            StartingPosition: LATEST
            MaximumRetryAttempts: 3
            FilterCriteria:
              Filters:
                - Pattern: '{"eventName": ["INSERT"]}'
    Metadata:
      BuildMethod: esbuild
      BuildProperties:
        EntryPoints: [src/bill.ts]
